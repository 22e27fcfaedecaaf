using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.StateMachine.Watches;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// One run of a Raft node: owns its storage, actor system and peer connections, which start and stop together. When an operation such as a
/// reset replaces the data directory's content, the <see cref="QuorumNode"/> stops this instance and starts a new one.
/// </summary>
internal sealed partial class RaftInstance
{
    private const string ResetAdvice =
        "it is waiting to rejoin its cluster and will not bootstrap a new one. "
        + "If `aq recover` or `aq snapshot restore` replaced the cluster, add the node to the new cluster and start it with --join";

    private readonly NodeLifetimeServices _services;
    private readonly IInstanceEnvironment _environment;
    private readonly StartupAuthGuard _auth;
    private readonly Lock _shutdownGate = new();
    private volatile ShutdownReason? _reason;
    private Task? _shutdown;

    private RaftInstance(NodeLifetimeServices services, IInstanceEnvironment environment, RaftActors actors, StartupAuthGuard auth)
    {
        Actors = actors;
        Queries = new(
            Reader, GetServableState, new(services.Options.Snapshot.RateBytes, services.Time), services.Metrics,
            services.Options.Limits.RequestTimeout, environment.Lifetime.Completion);
        _requestPool = new(services.Memory, Queries);
        _auth = auth;
        _services = services;
        _environment = environment;
    }

    public RaftActors Actors { get; }

    /// <summary>Whether the recovered log was long enough that replaying it takes noticeable time.</summary>
    public bool IsLongReplay { get; private init; }

    /// <summary>The watches on the store. They end when this instance stops.</summary>
    public WatchHub Watches => Actors.Replica.Store.Watches;

    public ValueReader Reader => Watches.Reader;

    /// <summary>Completes when the actors have stopped. Faults if an actor or the disk failed.</summary>
    public Task Completion => _environment.Lifetime.Completion;

    /// <summary>The users and roles against which the node authenticates and authorizes clients.</summary>
    public AuthState Auth => _auth.GetState(Actors.View.State);

    public bool IsReplayingAuth => _auth.IsReplaying(Actors.View.State);

    public bool HasEnded => _environment.Lifetime.HasEnded;

    /// <summary>The node's status. During shutdown, the node reports itself as a follower without a leader.</summary>
    public NodeStatus Status
    {
        get
        {
            var status = Actors.View.Status;
            return _reason is null && !HasEnded ? status : status with { Role = Role.Follower, Leader = MemberId.None };
        }
    }

    /// <summary>Opens the data directory, starts the actors and listens for the peers.</summary>
    /// <param name="services">The parts that the node keeps from one instance to the next.</param>
    /// <param name="onRoleChanged">Called when a role or a member's name has changed.</param>
    /// <param name="repair">Called when the node's state is corrupt and must be discarded.</param>
    /// <param name="reload">Called when the node must load its data directory again.</param>
    /// <param name="isRestart">Whether the new instance replaces an earlier one in this process.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    public static async Task<RaftInstance> StartAsync(
        NodeLifetimeServices services, Action onRoleChanged, Action repair, Action reload, bool isRestart,
        CancellationToken cancellationToken)
    {
        var (options, loggers, logger) = (services.Options, services.Loggers, services.Logger);
        var configured = NodeIdentityResolver.Find(services.Files, options);
        var stateMachine = new KeyValueStore(processors: services.Builder.ToProcessors(options.Name, logger), memory: services.Memory)
        {
            Limits =
            {
                QuotaBytes = options.Log.GetQuotaBytes(options.Storage),
                IsQuotaFixed = options.Log.QuotaBytes is not null,
                DiskQuotaBytes = options.Log.DiskQuotaBytes ?? long.MaxValue,
            },
        };
        var storage = LiveStorage.Open(
            services.Files, options, configured, services.Incarnations.Next, stateMachine, isRestart, services.Opening);
        var identity = NodeIdentityResolver.FromStorage(configured, storage);
        stateMachine.Watches.Reader = new(storage.Values, services.Time, options.Limits.RequestTimeout);
        stateMachine.Watches.MaxLoadedBytes = options.Log.GetWatchBytes();
        foreach (var note in storage.Notes) loggers.CreateLogger("ActorQuorum.Storage").LogWarning("{Node} {Note}", options.Name, note);
        if (options.Storage == StorageKind.Disk && PrivateFiles.GetPermissionWarning(options.DataDirectory) is { } exposure)
            logger.LogWarning("{Node} {Note}", options.Name, exposure);

        // A reset node has to wait until a cluster accepts its new data directory, which sets Proven.
        var waitsForItsCluster = storage is { IsReset: true, Durable.State.Proven: false } && !identity.IsJoining;
        if (waitsForItsCluster) logger.LogWarning("{Node} was reset: {Reason}", options.Name, ResetAdvice);
        ProductionEnvironment? environment = null;
        try
        {
            if (!isRestart) await ReplacementGuard.CheckFirstStartAsync(options, storage.ClusterId, storage.Durable).ConfigureAwait(false);
            var auth = new StartupAuthGuard(storage.ReadNotableEntries());
            ReplicaView? view = null;
            environment = await ProductionEnvironment.StartAsync(
                services, identity, storage, () => stateMachine.Level, () => view is null ? default : auth.GetLastAuthPosition(view.State),
                auth.OnLeaderReport, cancellationToken).ConfigureAwait(false);
            environment.DiskThreadFactory = services.Builder.Machine?.StartDisk;
            environment.DecorateThread = services.Builder.DecorateThread;
            var replica = new Replica(options, identity, storage, stateMachine, environment.Peers, loggers.CreateLogger)
            {
                Seed = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))),
                Disk = options.Storage == StorageKind.Disk
                    ? new(services.Files, options.DataDirectory, options.Log.ReserveBytes, services.Time)
                    : null,
                OriginStamp = options.Storage == StorageKind.Disk && services.Files is LocalFileSystem
                    ? new(options.DataDirectory, storage.Incarnation)
                    : null,
                Repair = repair,
                Reload = options.Storage == StorageKind.Disk ? reload : null,
                Descriptors = services.Files.Descriptors,
                // Called when the cluster knows a higher incarnation (data directory ID) of this member. Replace the directory with one
                // whose incarnation is higher still.
                ReplaceDirectory = knownIncarnation =>
                {
                    services.Incarnations.Exceed(knownIncarnation);
                    repair();
                },
                Memory = services.Memory,
                Metrics = services.Metrics,
                GetCollectorPauses = GC.GetTotalPauseDuration,
            };
            view = replica.View;
            Publish(replica, services, onRoleChanged);
            var isLongReplay = storage.Durable.IsLongReplay();
            var actors = new RaftActors(environment.Actors, replica);
            storage.ForgetCommands();
            environment.Open(environment.Actors.Node, view);
            return new(services, environment, actors, auth) { IsLongReplay = isLongReplay };
        }
        catch
        {
            if (environment is not null) await environment.DisposeAsync().ConfigureAwait(false);
            storage.Log.Dispose();
            storage.Dispose();
            throw;
        }
    }

    /// <summary>Creates an instance for actors that the simulator has started.</summary>
    public static RaftInstance Adopt(
        NodeLifetimeServices services, IInstanceEnvironment environment, RaftActors actors, Action onRoleChanged)
    {
        Publish(actors.Replica, services, onRoleChanged);
        return new(services, environment, actors, new([]));
    }

    public StartProgress CreateStartProgress()
    {
        var replica = Actors.Replica;
        return new(replica.View, replica.Options.Election, replica.LifecycleStatus, replica.Problems, replica.Logger, IsLongReplay);
    }

    /// <summary>Stops reporting this node as the leader, and ends role notifications and watches.</summary>
    public void BeginShutdown(ShutdownReason reason)
    {
        _reason = reason;
        Actors.Replica.ElectionStatus.SuppressNotifications();
        Watches.Stop();
    }

    /// <summary>Rejects new requests, fails the pending ones, closes the log and releases the data directory, in that order.</summary>
    public Task ShutDownAsync(ShutdownReason reason)
    {
        lock (_shutdownGate) return _shutdown ??= ShutDownCoreAsync(reason);
    }

    /// <summary>Frees the keys of an instance that has shut down. Its status and its users can still be read.</summary>
    public void ReleaseKeys()
    {
        var state = Actors.View.State;
        var store = Actors.Replica.Store;
        store.ReplaceState(new(new(), state.View.Revision, state.View.Revision, state.View.Auth, state.View.Alarms, state.View.Level));
        Actors.Replica.StorageStatus.State = state with { View = store.View };
    }

    /// <summary>Connects the status that the actors publish to the node's role readers and role scripts.</summary>
    private static void Publish(Replica replica, NodeLifetimeServices services, Action onRoleChanged)
    {
        var view = replica.View;
        replica.LifecycleStatus.Origin = services.Origin;
        replica.ElectionStatus.CorePublished += UpdateRemoteAccess;
        replica.StorageStatus.StatePublished += UpdateRemoteAccess;
        void UpdateRemoteAccess() => services.RemoteAccess.Update(view, replica.Problems);
        view.RoleChanged += _ => onRoleChanged();
        view.RoleChanged += change =>
            services.Roles.ReportRole(view.RoleAt(change).InCluster(view.MaxMemberCount, services.Options.Election.Timeout));

        // The node may hear from a leader before that leader appears in the membership, so notify again when it does.
        replica.ElectionStatus.MembersChanged += onRoleChanged;
    }

    private async Task ShutDownCoreAsync(ShutdownReason reason)
    {
        BeginShutdown(reason);
        Actors.StopClock();

        // If the node has failed, fail its requests now, because the remaining steps may block on a hung disk.
        if (HasEnded) _requestPool.Fail(QuorumError.OutcomeUnknown, reason.UnknownOutcomeText);
        else await StopActorAsync(stopped => Actors.StopNode(reason, stopped)).ConfigureAwait(false);
        _environment.Disconnect();
        if (!HasEnded) await StopActorAsync(Actors.StopStorage).ConfigureAwait(false);
        await _environment.DisposeAsync().ConfigureAwait(false);

        // The crash marker is a file that names the processor (user command handler) that is running, so that the next start can blame it
        // for a crash. Clear it, because this is a clean stop even if a handler is still running.
        if (!Completion.IsFaulted) Actors.Handlers?.CrashMarker.End();
        Actors.Handlers?.Dispose();

        // After a clean stop, record the last revision, which the next replay checks, and renew the origin stamp, so that files
        // from before the stop count as a copy.
        if (!Completion.IsFaulted) Actors.Replica.Revisions.Save();
        if (!Completion.IsFaulted) Actors.Replica.OriginStamp?.Close();
        _requestPool.Fail(QuorumError.OutcomeUnknown, reason.UnknownOutcomeText);
        Actors.Replica.Storage.Log.Dispose();
        Actors.Replica.Storage.Dispose();
    }

    private async Task StopActorAsync(Action<Action> begin)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        begin(() => ended.TrySetResult());
        await Task.WhenAny(ended.Task, Completion).ConfigureAwait(false);
    }
}
