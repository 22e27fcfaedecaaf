using System.Net;
using System.Runtime.CompilerServices;
using ActorQuorum.Configuration.Loading;
using ActorQuorum.Core.Voting;
using ActorQuorum.Hosting;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.RoleScripting;
using ActorQuorum.Voting.Actors;
using ActorQuorum.Voting.Discovery;
using ActorQuorum.Voting.Epochs;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Voting;

/// <summary>
/// A node that runs in this process and takes part in the broadcast election: nodes on one network find each other by UDP broadcast and
/// elect a <i>master</i>, without a configured member list, a log or a store. Start it with <c>StartAsync</c>, and observe
/// <see cref="RoleChanges"/>. See docs/start/elect-a-master.md.
/// </summary>
public sealed class VotingNode : IAsyncDisposable
{
    private readonly ProductionEnvironment _environment;
    private readonly VotingActors _actors;
    private readonly PeerDiscovery _discovery;
    private readonly IEpochStore _epochs;
    private readonly VotingInstruments _instruments;
    private readonly RoleScripts _roles;
    private readonly NodeLoggerFactory _loggers;
    private readonly TaskCompletionSource<VotingStop?> _stopSignal;
    private readonly TaskCompletionSource _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _shutdown;

    private VotingNode(
        ProductionEnvironment environment, VotingActors actors, PeerDiscovery discovery, IEpochStore epochs,
        TaskCompletionSource<VotingStop?> stopSignal, RoleScripts roles, NodeLoggerFactory log)
    {
        _environment = environment;
        _actors = actors;
        _discovery = discovery;
        _epochs = epochs;
        _stopSignal = stopSignal;
        _roles = roles;
        _loggers = log;
        _instruments = new(this, actors.View, discovery.Counters);
        _shutdown = Task.Run(ShutDownWhenStoppedAsync);
    }

    /// <summary>The node's current state and its view of the other nodes.</summary>
    public VotingStatus Status => _actors.View.Status;

    /// <summary>
    /// Completes when the node has stopped. Faults with a <see cref="VotingEndedException"/> if the node had to leave the election, or with
    /// the original exception if the node failed.
    /// </summary>
    public Task Completion => _completion.Task;

    /// <summary>Completes when no role script (a user's command that runs on a role change) is running or queued.</summary>
    internal Task ScriptsEnded => _roles.Idle;

    /// <summary>Starts a node. It listens, looks for other nodes and takes part in elections.</summary>
    /// <param name="options">The node's settings.</param>
    /// <param name="loggers">The logger factory, or null.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The running node.</returns>
    /// <exception cref="ArgumentException">A setting is invalid.</exception>
    /// <exception cref="IOException">A port is in use, the data directory cannot be used, or a role script cannot be run.</exception>
    public static async Task<VotingNode> StartAsync(
        VotingNodeOptions options, ILoggerFactory? loggers = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        VotingStartup.Check(options);
        RoleScripts.Check(options.Roles);
        var log = await NodeLoggerFactory.StartAsync(options.Akka, loggers ?? NullLoggerFactory.Instance).ConfigureAwait(false);
        var started = new StartedComponents();
        try
        {
            return await StartAsync(options, log, started, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await started.DisposeAsync().ConfigureAwait(false);
            await log.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Returns every change to the node's role, master or epoch, in order. The first item is the current state, with
    /// <see cref="VotingRole.None"/> as its <see cref="VotingRoleChange.Previous"/> role. The sequence ends when the node stops.
    /// </summary>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    /// <returns>The changes.</returns>
    public async IAsyncEnumerable<VotingRoleChange> RoleChanges([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var listener = _actors.View.Listen();
        try
        {
            await foreach (var change in listener.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false)) yield return change;
        }
        finally
        {
            _actors.View.StopListening(listener);
        }
    }

    /// <summary>
    /// Notifies the other nodes, so that they do not count this node as lost, and then stops. This takes up to about a second.
    /// </summary>
    /// <returns>A task that completes when the node has shut down.</returns>
    public Task LeaveAsync()
    {
        _actors.Leave();
        return _shutdown;
    }

    /// <summary>Stops immediately without notifying the other nodes, which then count this node as lost.</summary>
    /// <returns>A task that completes when the node has shut down.</returns>
    public Task StopAsync()
    {
        _stopSignal.TrySetResult(null);
        return _shutdown;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    private static async Task<VotingNode> StartAsync(
        VotingNodeOptions options, NodeLoggerFactory loggers, StartedComponents started, CancellationToken cancellationToken)
    {
        var time = ThreadedTime.Instance;
        var logger = loggers.CreateLogger("ActorQuorum.Node");
        var peerLogger = loggers.CreateLogger("ActorQuorum.Transport");
        var clusterId = VotingStartup.GetClusterId(options.ClusterName);
        var stopSignal = new TaskCompletionSource<VotingStop?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var epochs = started.Add(VotingStartup.OpenEpochs(options, new LocalFileSystem(), clusterId));
        if (options.DataDirectory is { } directory && PrivateFiles.GetPermissionWarning(directory) is { } permissionWarning)
            logger.LogWarning("{Warning}", permissionWarning);

        // The port is part of the node's address, so it must be known before the actor system starts.
        var listener = started.Add(await VotingStartup.ListenAsync(options, logger, cancellationToken).ConfigureAwait(false));
        var listeningOn = (IPEndPoint)listener.LocalEndPoint!;
        var self = VotingStartup.CreateSelf(options, listeningOn, time);
        var system = await Task.Run(() => VotingStartup.CreateSystem(options, self, listener, loggers), cancellationToken)
            .ConfigureAwait(false);
        var environment = started.Add(new ProductionEnvironment(system, VotingPeers.CreateOptions(clusterId, self, time), time, loggers));
        var roles = started.Add(
            RoleScripts.Create(options.Roles, self.Name, options.ClusterName, time, loggers.CreateLogger("ActorQuorum.Roles")));
        var throttle = new LogThrottle(time, VotingPeers.WarningPeriod);
        var broadcast = new UdpBroadcast(VotingStartup.GetBroadcastEndPoint(options), time, peerLogger, throttle);
        var discovery = started.Add(new PeerDiscovery(broadcast, clusterId, self, peerLogger, throttle)
        {
            IgnoresOtherMachines = IPAddress.IsLoopback(listeningOn.Address) && !options.HasInsecurePeers
                && (options.Akka is not { } akka || !AkkaSection.HasTls(akka)),
        });
        var actors = VotingActors.Start(environment.Actors, new()
        {
            Options = VotingStartup.ToCoreOptions(options, self),
            Epochs = epochs,
            Peers = environment.Peers,
            Discovery = discovery,
            FirstPause = options.FirstPause,
            MaxPause = options.MaxPause,
            Roles = roles,
            Logger = loggers.CreateLogger("ActorQuorum.Election"),
            Stopped = stop => stopSignal.TrySetResult(stop),
        });
        environment.Open(actors.Election);
        discovery.Start(actors.OnDiscovered);
        logger.LogInformation(
            "{Node} is listening on {Address} and looking for other nodes at {Broadcast}",
            self.Name, PeerContact.GetAddress(self).Address, VotingStartup.GetBroadcastEndPoint(options));
        return new(environment, actors, discovery, epochs, stopSignal, roles, loggers);
    }

    /// <summary>Shuts the node down when it leaves the election, the user stops it, or an actor fails.</summary>
    private async Task ShutDownWhenStoppedAsync()
    {
        await Task.WhenAny(_stopSignal.Task, _environment.Lifetime.Completion).ConfigureAwait(false);
        var stop = _stopSignal.Task.IsCompletedSuccessfully ? await _stopSignal.Task.ConfigureAwait(false) : null;
        if (_environment.Lifetime.Failure is { } cause)
            _loggers.CreateLogger("ActorQuorum.Node").LogCritical(cause, "{Node} is stopping: {Cause}", Status.Name, cause.Message);
        _actors.StopClock();
        _actors.View.Close();

        // Stop the role scripts (the user's commands for the master role) first, because this node is no longer the master. The rest of the
        // shutdown runs concurrently.
        var scripts = _roles.StopAsync();
        try
        {
            await _discovery.DisposeAsync().ConfigureAwait(false);
            if (!_environment.Lifetime.HasEnded) await StopEpochsAsync().ConfigureAwait(false);
            await _environment.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            _instruments.Dispose();
            _epochs.Dispose();
            Complete(stop, _environment.Lifetime.Failure);
            await scripts.ConfigureAwait(false);
            await _loggers.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the latest epoch (the counterpart of a Raft term) is on disk, or until an actor fails.</summary>
    private async Task StopEpochsAsync()
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _actors.StopEpochs(() => stopped.TrySetResult());
        await Task.WhenAny(stopped.Task, _environment.Lifetime.Completion).ConfigureAwait(false);
    }

    /// <summary>
    /// Completes <see cref="Completion"/>. The node stopped normally if there is no reason (<see cref="StopAsync"/>) or if it left on
    /// request (<c>Dispatched</c>).
    /// </summary>
    private void Complete(VotingStop? stop, Exception? failure)
    {
        if (failure is not null)
        {
            _completion.TrySetException(failure);
            return;
        }

        if (stop is null or { Reason: VotingStopReason.Dispatched })
        {
            _completion.TrySetResult();
            return;
        }

        var end = stop.Reason == VotingStopReason.NameTaken ? VotingEnd.NameTaken : VotingEnd.NoMajority;
        _completion.TrySetException(new VotingEndedException(end, stop.Text));
    }
}
