using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting;
using ActorQuorum.StateMachine;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Replicas;

/// <summary>
/// All parts of one Raft member: its settings, storage, state machine, peer connections, published status, metrics and loggers.
/// <c>RaftInstance</c> creates it in production, and the simulator creates it with simulated parts. Only code that assembles a node
/// receives it, and gives each class the parts that the class uses.
/// </summary>
internal sealed class Replica(
    NodeOptions options, ClusterIdentity identity, LiveStorage storage, KeyValueStore store, IPeers peers, Func<string, ILogger> getLogger)
{
    public NodeOptions Options => options;

    public LiveStorage Storage => storage;

    /// <summary>The state machine. Only the StorageActor may change it. Others read <see cref="ReplicaView.State"/>.</summary>
    public KeyValueStore Store => store;

    public IPeers Peers => peers;

    public WritableElectionStatus ElectionStatus { get; } = new(storage.ClusterId, identity, storage.Durable.LatestMembership());

    public WritableStorageStatus StorageStatus { get; } = new(store.Publish(storage.Durable.Snapshot.Index, appliedTerm: 0));

    public WritableMaintenanceStatus MaintenanceStatus { get; } = new();

    public WritableServiceStatus ServiceStatus { get; } =
        new() { IsReportedRemoved = FindRemovalMarker(options, storage) is { Exists: true } };

    public WritableLifecycleStatus LifecycleStatus { get; } = new();

    public ReplicaView View => field ??= CreateView();

    public ProblemRegistry Problems { get; } = new(identity.Self, getLogger("ActorQuorum.Node"));

    public MemberHealthView Health => field ??= new(View, peers, Problems, Disk, store.Commands);

    public RemovalMarker? RemovalMarker => FindRemovalMarker(options, storage);

    public PermanentStop PermanentStop =>
        new(Snapshots is { Files: var files } ? new(files, options.DataDirectory, storage.Incarnation) : null);

    public BranchFile? BranchFile => Snapshots is { Files: var files } ? new(files, options.DataDirectory, storage.Incarnation) : null;

    /// <summary>Compares this node's revisions with those of other members, to detect a diverged state.</summary>
    public RevisionCheck Revisions { get; } = new(
        storage.Snapshots is { Files: var files } ? new(files, options.DataDirectory, storage.Incarnation) : null,
        storage.Durable.Snapshot.Index, store.Revision, storage.RecoveredIndex);

    /// <summary>A random number chosen at each start, which seeds the Raft core and identifies this node's write session.</summary>
    public ulong Seed { get; init; }

    public ILogStore Log { get; init; } = storage.Log;

    /// <summary>Null if the node does not persist snapshots.</summary>
    public SnapshotFiles? Snapshots { get; init; } = storage.Snapshots;

    public SnapshotOptions SnapshotOptions { get; } =
        options.Storage == StorageKind.Disk ? options.Snapshot : options.Snapshot.LimitToQuota(store.Limits.QuotaBytes);

    /// <summary>The most memory for changes that accumulate while a memtable is being flushed. The simulator has no limit.</summary>
    public long MaxMemtableBytes =>
        Math.Max(3 * (store.Values?.Options.IndexMemoryBytes ?? 0), Memory.Heap?.TotalBytes / 8 ?? long.MaxValue);

    /// <summary>Null if there is no disk.</summary>
    public DiskSpaceAccount? Disk
    {
        get;
        init
        {
            var firstLogBytes = storage.Log.SizeBytes;
            (field = value)?.MeasureUse = () => MeasureDiskUse(View.LogSizeBytes is > 0 and var logBytes ? logBytes : firstLogBytes);
            value?.UsualLogBytes = long.CreateSaturating(
                (Int128)SnapshotOptions.SizeBytes + SnapshotOptions.TrailingSizeBytes + options.Log.SegmentSizeBytes);
        }
    }

    public FileDescriptorBudget Descriptors { get; init; } = storage.Snapshots?.Files.Descriptors ?? FileDescriptorBudget.Unlimited;

    /// <summary>Restarts the node with an empty state, because its state is corrupt.</summary>
    public Action? Repair { get; init; }

    /// <summary>Like <see cref="Repair"/>, but the new data directory gets an incarnation (its ID) above the given one.</summary>
    public Action<ulong>? ReplaceDirectory { get; init; }

    /// <summary>Restarts the node from its data directory. Null if it cannot do that.</summary>
    public Action? Reload { get; init; }

    /// <summary>Detects whether the data directory is a copy. Null unless the node has a real data directory.</summary>
    public OriginStamp? OriginStamp { get; init; }

    /// <summary>Whether the data directory is a copy. Only the simulator sets it, because its files have no creation time.</summary>
    public bool IsCopy { get => field || OriginStamp is { IsCopy: true }; init; }

    public MemoryBudget Memory { get; init; } = MemoryBudget.Unlimited;

    /// <summary>Returns the total time for which the garbage collector has paused the process. Zero in the simulator.</summary>
    public Func<TimeSpan> GetCollectorPauses { get; init; } = static () => TimeSpan.Zero;

    public NodeMetrics Metrics { get; init; } = new();

    public RecentDurations RecentFlushes => field ??= new(Metrics.FsyncSeconds);

    public FirstCatchUp CatchUp { get; } = new(storage.RecoveredIndex, store.Commands.PreviousLevel);

    public ILogger Logger { get; } = getLogger("ActorQuorum.Node");

    public ILogger StorageLogger { get; } = getLogger("ActorQuorum.Storage");

    /// <summary>The logger for roles, votes and replication.</summary>
    public ILogger ElectionLogger { get; } = getLogger("ActorQuorum.Election");

    /// <summary>The store size at which the first quota is reached, if the ratio of keys to values stays the same.</summary>
    /// <remarks>
    /// It is the lower of the disk quota and a second limit. If the keys on disk are exempt from the memory quota (<c>CountsAllKeys</c> is
    /// false), the second limit is the smallest disk in the cluster. Otherwise it is the memory quota. Either one is scaled to the size of
    /// the whole store.
    /// </remarks>
    public long CapacityBytes => Math.Min(View.State.DiskQuotaBytes, View.State switch
    {
        { CountsAllKeys: false } state when Disk is { } disk =>
            (long)((state.StoreBytes + 1.0) / (state.FootprintBytes + 1) * disk.ClusterLimitBytes),
        { SizeBytes: 0 } state => state.QuotaBytes,
        var state => (long)((double)state.StoreBytes / state.SizeBytes * state.QuotaBytes),
    });

    public RaftOptions ToRaftOptions(TimeProvider time) => new()
    {
        Self = identity.Self.Id,
        Incarnation = storage.Incarnation,
        Members = identity.IsJoining ? [] : [.. identity.Members.Select(member => member.Id).Order()],
        IsJoining = identity.IsJoining || storage.IsReset,
        IsCopy = IsCopy,
        IsCopyConfirmed = OriginStamp is { IsCopyConfirmed: true },
        CopyId = Seed | 1,
        Branch = BranchFile?.Read(),
        IsSeededFromBackup = storage.Durable.Snapshot.IsSeed,
        RollbackFence = CreateRollbackFence(time),
        Contact = ToContact(identity.Self),
        Contacts = identity.IsJoining ? [] : [.. identity.Members.Select(member => new Newcomer(member.Id, ToContact(member)))],
        Heartbeat = options.Election.Heartbeat,
        ElectionTimeout = options.Election.Timeout,
        Priority = options.Election.Priority,
        Seed = Seed,
        AppendSizeBytes = options.Limits.AppendSizeBytes,
        AppendWindow = options.Limits.AppendWindow,
        AppendWindowBytes = Memory.Heap?.AppendWindowBytes ?? long.MaxValue,
        CatchUpRateBytes = options.Limits.CatchUpRateBytes,
        ApplyWindow = options.Limits.ApplyWindow,
        LogMemoryBytes = options.LogMemoryBytes,
        // A smaller memory limit for entries that are applied and that every follower has.
        SettledLogMemoryBytes = options.LogMemoryBytes / 64,
        TrailingEntries = SnapshotOptions.TrailingEntries,
        TrailingSizeBytes = SnapshotOptions.TrailingSizeBytes,
        HeldEntries = SnapshotOptions.HeldEntries,
        HeldSizeBytes = SnapshotOptions.HeldSizeBytes,

        // Twice the total size of the requests that can be pending, but at most a quarter of the heap. The limit is reached only if
        // abandoned requests pile up in the log.
        UncommittedSizeBytes = Math.Min(
            2 * options.Limits.PendingSizeBytes * identity.Members.Count,
            Math.Max(Memory.Heap?.TotalBytes / 4 ?? long.MaxValue, 2L * options.Limits.RequestSizeBytes)),
    };

    private ReplicaView CreateView()
    {
        ReplicaView view = new(
            identity.Self, storage, ElectionStatus, StorageStatus, MaintenanceStatus, ServiceStatus, LifecycleStatus, Revisions, Problems,
            CatchUp, RecentFlushes)
        {
            Seed = Seed, Values = store.Values, IsInMemory = options.Storage == StorageKind.Memory,
        };
        ElectionStatus.CorePublished += UpdateCatchUp;
        StorageStatus.StatePublished += UpdateCatchUp;
        return view;

        void UpdateCatchUp() => CatchUp.Update(view.Core, view.State);
    }

    private DiskUse MeasureDiskUse(long logBytes)
    {
        var (valueBytes, fileBytes) = store.Values?.Files.Measure() ?? default;
        return new(logBytes + (Snapshots?.Newest?.SizeBytes ?? 0) + valueBytes, fileBytes, View.State.FootprintBytes);
    }

    private static RemovalMarker? FindRemovalMarker(NodeOptions options, LiveStorage storage) =>
        storage.Snapshots is { Files: var files } ? new(files, options.DataDirectory, storage.Incarnation) : null;

    private static MemberContact ToContact(MemberInfo member)
    {
        // A wildcard is not stored, so that the other members keep dialling the address in their own configuration.
        var peer = HostAndPort.IsWildcard(member.PeerAddress) ? "" : member.PeerAddress;
        var contact = new MemberContact(member.Name, peer, member.ClientAddress);
        return contact.IsWithinBounds ? contact : MemberContact.Unknown;
    }

    private RollbackFence CreateRollbackFence(TimeProvider time)
    {
        // A candidate has not applied its log yet, which can contain an earlier skip that the core no longer has in memory.
        var logged = FreshNumbers.FindReachedRevision(View.State.View.Revision, storage.Durable.Entries);

        // A seed is the snapshot from which a restored cluster bootstraps. Only after an import is that cluster its own origin.
        return new(time, () => Math.Max(logged, View.State.View.Revision), ElectionLogger)
        {
            IsImportedFromEtcd = storage.Durable.Snapshot is { IsSeed: true, Membership.Lineage: { } lineage }
                && lineage.Origin.Id == storage.ClusterId,
        };
    }
}
