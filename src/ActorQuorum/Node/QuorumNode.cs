using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.GenericHost;
using ActorQuorum.Hosting;
using ActorQuorum.Joining;
using ActorQuorum.Node;
using ActorQuorum.Node.Backups;
using ActorQuorum.Node.Checks;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.RoleScripting;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Processors;
using Microsoft.Extensions.Logging;

namespace ActorQuorum;

/// <summary>
/// A member of a Raft cluster, embedded in this process. It is the application's entry point for reading and writing the replicated store,
/// observing leadership, and changing the membership.
/// </summary>
/// <remarks>
/// Create it with <c>StartAsync</c>, or with <c>AddActorQuorum</c> in a generic host. If the node leaves its cluster or is reset, it
/// restarts internally, and this object remains valid.
/// </remarks>
public sealed partial class QuorumNode : IQuorumNode, IEmbeddedNode, IAsyncDisposable, IDisposable
{
    private readonly NodeLifetimeServices _services;
    private readonly NodeLoggerFactory _loggers;
    private readonly NodeOptions _options;
    private readonly PendingRequestLimiter _admission;

    /// <summary>Keep-alives have limits of their own, so that an overload by other requests ends no lease.</summary>
    private readonly PendingRequestLimiter _renewalAdmission;
    private readonly AutomaticBackups? _backups;
    private readonly CertificateMonitor _certificates;
    private readonly TaskCompletionSource _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the node begins to stop permanently, as opposed to restarting.</summary>
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _stopGate = new();
    private RaftInstruments? _instruments;
    private ITimer? _backupCoverageTimer;
    private Task? _stopping;
    private volatile RaftInstance _instance = null!;

    private QuorumNode(NodeLifetimeServices services, NodeLoggerFactory log)
    {
        _loggers = log;
        _services = services with { Origin = this };
        _options = services.Options;
        _admission = new(_options.Limits.PendingRequests, _options.Limits.PendingSizeBytes);
        _renewalAdmission = new(_options.Limits.PendingRequests, _options.Limits.PendingSizeBytes);
        _certificates = new(_options.Name, () => Problems, TimeProvider.System)
        {
            DataDirectory = _options.Storage == StorageKind.Disk ? _options.DataDirectory : null,
        };
        if (_options.Backup.Directory is not null) _backups = new(_options, services.Files.GetFreeBytes, services.Time, log);
    }

    /// <inheritdoc/>
    public NodeStatus Status => _instance.Status;

    /// <inheritdoc/>
    public Task Completion => _completion.Task;

    /// <summary>
    /// Completes when no role script (an operator's script that runs when the node's role changes) is running or waiting.
    /// </summary>
    internal Task ScriptsEnded => _services.Roles.Idle;

    /// <summary>The replica of the current <see cref="RaftInstance"/>. An internal restart replaces it.</summary>
    internal Replica Replica => Actors.Replica;

    /// <inheritdoc cref="Replica"/>
    internal RaftActors Actors => _instance.Actors;

    /// <inheritdoc cref="StartupMonitor.Replayed"/>
    internal Task Replayed { get; private set; } = Task.CompletedTask;

    /// <summary>Starts a node that has no processors.</summary>
    [System.Runtime.CompilerServices.OverloadResolutionPriority(-1)] // A null argument fits the other overload too.
    public static Task<QuorumNode> StartAsync(NodeOptions options, ILoggerFactory loggers, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        return StartAsync(options, new QuorumBuilder(), loggers, cancellationToken);
    }

    internal static async Task<QuorumNode> StartAsync(
        NodeOptions options, QuorumBuilder builder, ILoggerFactory loggers, CancellationToken cancellationToken)
    {
        var node = await OpenAsync(options, builder, loggers, new(options.Name), cancellationToken).ConfigureAwait(false);
        try
        {
            if (!node.Replayed.IsCompleted) await node.Replayed.WaitAsync(cancellationToken).ConfigureAwait(false);
            return node;
        }
        catch (OperationCanceledException)
        {
            await node.StopAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts a node without waiting for <see cref="Replayed"/>, so that the caller can report the progress to others.</summary>
    internal static async Task<QuorumNode> OpenAsync(
        NodeOptions options, QuorumBuilder builder, ILoggerFactory loggers, OpeningProgress opening, CancellationToken cancellationToken)
    {
        ThrowIfBroadcastElection(options);
        if (SchedulingContext.Ambient is INodeSimulator simulator) return OpenSimulated(simulator, options, builder, loggers);
        var log = await NodeLoggerFactory.StartAsync(options.Akka, loggers).ConfigureAwait(false);
        try
        {
            return await OpenWithLogAsync(options, builder, log, opening, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await log.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts a node in the TestKit, without what needs the real machine: scripts, backups, loggers and metrics.</summary>
    private static QuorumNode OpenSimulated(INodeSimulator simulator, NodeOptions options, QuorumBuilder builder, ILoggerFactory loggers)
    {
        var log = new NodeLoggerFactory(loggers, akkaLoggers: null);
        var roles = RoleScripts.Create(new(), options.Name, options.ClusterName, Scheduler.Time, log.CreateLogger("ActorQuorum.Roles"));
        var node = new QuorumNode(new(options with { Backup = new() }, log, builder, roles) { Time = Scheduler.Time }, log);
        node._instance = simulator.StartInstance(node._services, node.NotifyRoleReaders);
        _ = node.MonitorInstanceAsync(node._instance);
        return node;
    }

    private static async Task<QuorumNode> OpenWithLogAsync(
        NodeOptions options, QuorumBuilder builder, NodeLoggerFactory loggers, OpeningProgress opening, CancellationToken cancellationToken)
    {
        if (options.JoinAddresses.Count > 0)
            options = await ClusterJoiner.PrepareAsync(options, tls: null, rejectsInitialMember: false, cancellationToken)
                .ConfigureAwait(false);
        if (NearbyDirectories.Check(new LocalFileSystem(), options) is { } nearby)
            options = options with { Warnings = [.. options.Warnings, nearby] };
        await BackupSettingsValidator.CheckAsync(options, TimeProvider.System).ConfigureAwait(false);
        var roles = RoleScripts.Create(
            options.Roles, options.Name, options.ClusterName, TimeProvider.System, loggers.CreateLogger("ActorQuorum.Roles"));
        var services = new NodeLifetimeServices(options, loggers, builder, roles) { Opening = opening };
        foreach (var warning in options.Warnings) services.Logger.LogWarning("{Node} {Warning}", options.Name, warning);

        // Tests can substitute the clock and the file system.
        if (builder.Machine is var (time, files, _)) services = services with { Time = time, Files = files };
        var node = new QuorumNode(services, loggers);
        try
        {
            await node.StartInstanceAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await roles.StopAsync().ConfigureAwait(false);
            throw;
        }

        node._instruments =
            new(node, options.Name, services.Metrics, () => node.Actors, node._backups, () => node._certificates.Expirations);
        node._backupCoverageTimer = new BackupCoverageMonitor(options, GetBackupSource, TakesBackups).Start();
        node._backups?.Start(node.ExportCurrentAsync, GetBackupSource);
        BackupSource GetBackupSource() => new(node.View, node.Replica.Disk, node.Problems);
        bool? TakesBackups(MemberId member) => node.Replica.Peers.TakesBackups(member);
        if (options.ReportsClientAddress)
            _ = ClientAddressPublisher.RunAsync(node, options, () => node.View, node._ended.Task);
        return node;
    }

    Task<DebugReport> IServedNode.InspectAsync(CancellationToken cancellationToken) => InspectAsync(cancellationToken);

    Task<ClusterStatusPoll> IServedNode.PollMembersAsync(CancellationToken cancellationToken) =>
        _instance.PollMembersAsync(cancellationToken);

    /// <inheritdoc cref="IServedNode.InspectAsync"/>
    internal Task<DebugReport> InspectAsync(CancellationToken cancellationToken = default) => _instance.InspectAsync(cancellationToken);

    /// <summary>Transfers leadership to the most up-to-date follower, if one can catch up in time.</summary>
    /// <remarks>
    /// Among followers that have caught up, the highest <see cref="ElectionOptions.Priority"/> wins. This node's own priority does not
    /// bring the leadership back for at least 45 seconds.
    /// </remarks>
    /// <param name="timeout">The maximum time to try.</param>
    /// <returns>Whether this node is no longer the leader.</returns>
    public Task<bool> HandOverAsync(TimeSpan timeout) => _instance.HandOverAsync(timeout);

    Task<bool> IServedNode.HandOverAsync(MemberId successor, TimeSpan timeout) => _instance.HandOverAsync(timeout, successor);

    /// <summary>
    /// Stops the node, which rejects new requests, fails the pending ones and closes its log. If the node was the leader, its
    /// <c>roles.on-follower</c> script runs to completion.
    /// </summary>
    /// <returns>A task that completes when everything is closed.</returns>
    public Task StopAsync()
    {
        lock (_stopGate) return _stopping ??= StopCoreAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>Stops the node, and blocks the thread until it has stopped. Use <see cref="DisposeAsync"/> instead if you can.</summary>
    public void Dispose() => Scheduler.Wait(StopAsync);

    /// <summary>Returns a random number, for example for a cluster id.</summary>
    internal static ulong NewId() => BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    private static void ThrowIfBroadcastElection(NodeOptions options)
    {
        if (options.Election.Protocol == ElectionProtocol.Constant)
        {
            throw new InvalidOperationException(
                "election.protocol = constant needs a VotingNode: call VotingNode.StartAsync(VotingNodeOptions.From(options), loggers).");
        }
    }

    /// <summary>
    /// Admission control: returns a permit that counts the request as pending, or throws if it is too large or the node is overloaded.
    /// </summary>
    private PendingRequestLimiter.Permit Admit(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        ProcessorExecution.ThrowIfInHandler();
        ThrowIfTooLarge(payload);
        cancellationToken.ThrowIfCancellationRequested();
        MemoryBudget.RecordMessage(payload.Length);
        var admission = Command.IsForRenewal(payload) ? _renewalAdmission : _admission;
        return admission.TryEnter(payload.Length, out var reason) ?? throw CreateRejection(QuorumError.Overloaded, reason!);
    }

    private void ThrowIfTooLarge(ReadOnlyMemory<byte> payload)
    {
        // The limit applies to the request without the header that deduplicates its retries.
        WriteEnvelope.Open(payload, out var request);
        if (request.Length > _options.Limits.RequestSizeBytes)
            throw CreateRejection(
                QuorumError.TooLarge, $"a request of {request.Length} bytes exceeds the limit of {_options.Limits.RequestSizeBytes}");
    }

    private QuorumException CreateRejection(QuorumError error, string message)
    {
        _services.Metrics.RecordFailure(error);
        return new QuorumException(error, message);
    }

    private async Task StopCoreAsync()
    {
        // Wait for any restart in progress. The gate is never released, so no new instance can start.
        await _restartGate.WaitAsync().ConfigureAwait(false);
        var instance = _instance;

        // Report the loss of leadership first, so that role scripts and RoleChanges readers can finish while the instance shuts down.
        _ended.TrySetResult();
        NotifyRoleReaders();
        instance.BeginShutdown(ShutdownReason.Stop);
        var scripts = _services.Roles.StopAsync();
        _backupCoverageTimer?.Dispose();
        if (_backups is not null) await _backups.StopAsync().ConfigureAwait(false);
        await instance.ShutDownAsync(ShutdownReason.Stop).ConfigureAwait(false);
        instance.MarkAsLast();
        _instruments?.Dispose();

        // Fault Completion if the log could not be closed. The task that monitors the instance may already have done so.
        if (instance.Completion.Exception?.InnerException is { } cause) _completion.TrySetException(cause);
        else _completion.TrySetResult();
        await scripts.ConfigureAwait(false);
        await _loggers.DisposeAsync().ConfigureAwait(false);
    }

    private async Task StartInstanceAsync(CancellationToken cancellationToken)
    {
        using var reports = _services.Time.CreateTimer(
            _ => _services.Logger.LogInformation("{Progress}", _services.Opening.Describe().TrimEnd('.')), null,
            StartProgress.LogPeriod, StartProgress.LogPeriod);
        var instance = await RaftInstance.StartAsync(
            _services, NotifyRoleReaders, () => _ = Task.Run(RepairAsync, CancellationToken.None),
            () => _ = Task.Run(ReloadAsync, CancellationToken.None), isRestart: _instance is not null, cancellationToken)
            .ConfigureAwait(false);
        Replayed = new StartupMonitor(instance, _services.Time).Replayed;
        _instance = instance;
        _certificates.Peers = instance.Actors.Replica.Peers.Tls;
        _ = MonitorInstanceAsync(instance);

        // Notify RoleChanges readers again, because they may have read the role of the previous instance.
        NotifyRoleReaders();
    }

    /// <summary>Stops the node and faults <see cref="Completion"/> if the instance fails.</summary>
    private async Task MonitorInstanceAsync(RaftInstance instance)
    {
        try
        {
            await instance.Completion.ConfigureAwait(false);
        }
        catch (Exception cause)
        {
            // Any exception stops the node.
            await FailAsync(cause).ConfigureAwait(false);
        }
    }

    private Task FailAsync(Exception cause)
    {
        _services.Logger.LogCritical(cause, "{Node} is stopping: {Cause}", _options.Name, cause.Message);
        _completion.TrySetException(cause);
        _ended.TrySetResult();
        NotifyRoleReaders();
        return StopAsync();
    }
}
