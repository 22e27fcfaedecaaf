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
using ActorQuorum.Remoting;
using ActorQuorum.StateMachine;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Replicas;

/// <summary>
/// Everything that the actors and background tasks of one Raft member share: its settings and identity, storage, state machine, peer
/// connections, published status (<see cref="View"/>), metrics and loggers. <c>RaftInstance</c> creates it in production, and the
/// simulator creates it with simulated parts.
/// </summary>
internal sealed class Replica(
    NodeOptions options, ClusterIdentity identity, LiveStorage storage, KeyValueStore store, IPeers peers, Func<string, ILogger> getLogger)
{
    public NodeOptions Options => options;

    public MemberId Self => identity.Self.Id;

    public string Name => identity.Self.Name;

    public LiveStorage Storage => storage;

    /// <summary>The state machine. Only the StorageActor may change it. Others read <see cref="ReplicaView.State"/>.</summary>
    public KeyValueStore Store => store;

    public IPeers Peers => peers;

    public ReplicaView View { get; } =
        new(
            storage.ClusterId, identity.Self, identity.Members, store.Publish(storage.Durable.Snapshot.Index, appliedTerm: 0),
            getLogger("ActorQuorum.Node"))
        {
            StoredMembers = storage.Durable.LatestMembership(),
            CatchUp = new(storage.RecoveredIndex),
            Values = store.Values,
            IsInMemory = options.Storage == StorageKind.Memory,
            IsReportedRemoved = FindRemovalMarker(options, storage) is { Exists: true },
        };

    /// <summary>Compares this node's revisions with those of other members, to detect a diverged state.</summary>
    public RevisionCheck Revisions { get; } = new(
        storage.Snapshots is { Files: var files } ? new(files, options.DataDirectory, storage.Incarnation) : null,
        storage.Durable.Snapshot.Index, store.Revision, storage.RecoveredIndex);

    /// <summary>Whether the node serves no clients, because its state differs from that of other members.</summary>
    public bool IsDivergent => Revisions.IsInDoubt || View.HasDivergedState;

    /// <summary>
    /// Whether the state is corrupt or diverged, so that the node needs a snapshot even if that contains no newer entries.
    /// </summary>
    public bool IsStateUnusable => IsIndexCorrupt || View.NeedsReplacementState;

    /// <summary>A random number chosen at each start, which seeds the Raft core and identifies this node's write session.</summary>
    public ulong Seed { get; init; }

    /// <summary>
    /// The random first request ID, so that a late response to an earlier process matches no new request. The highest bits are zero, so
    /// that later IDs stay within the wire format's limit.
    /// </summary>
    public long FirstRequestId => (long)(Seed >> 4);

    public ILogStore Log { get; init; } = storage.Log;

    /// <summary>Null if the node does not persist snapshots.</summary>
    public SnapshotFiles? Snapshots { get; init; } = storage.Snapshots;

    public SnapshotOptions SnapshotOptions { get; } =
        options.Storage == StorageKind.Disk ? options.Snapshot : options.Snapshot.LimitToQuota(store.Limits.QuotaBytes);

    public long LogMemoryBytes => options.Storage == StorageKind.Disk ? options.Log.LogMemoryBytes : long.MaxValue;

    /// <summary>
    /// The last index that the startup replay must apply. It decreases if a leader overwrites the end of the recovered log.
    /// </summary>
    public long ReplayEnd => Math.Min(storage.RecoveredIndex, View.Core.LastIndex);

    /// <summary>Whether the on-disk part of the key index (<c>Index.Older</c>) has a file that cannot be read.</summary>
    public bool IsIndexCorrupt => View.State.View.Index.Older.CorruptFile is not null;

    /// <summary>The most memory for changes that accumulate while a memtable is being flushed. The simulator has no limit.</summary>
    public long MaxMemtableBytes =>
        Math.Max(3 * (store.Values?.Options.IndexMemoryBytes ?? 0), Memory.Heap?.TotalBytes / 8 ?? long.MaxValue);

    /// <summary>Null if there is no disk.</summary>
    public DiskSpaceMonitor? Disk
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

    public ILogger Logger { get; } = getLogger("ActorQuorum.Node");

    public ILogger StorageLogger { get; } = getLogger("ActorQuorum.Storage");

    /// <summary>The logger for roles, votes and replication.</summary>
    public ILogger ElectionLogger { get; } = getLogger("ActorQuorum.Election");

    public bool ReportsCorruptIndex(MemberId member) =>
        View.Problems.Published.Any(problem => problem.Member == member && problem.Is(ProblemKind.DamagedIndex));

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

    public string NameOf(MemberId member) => View.NameOf(member);

    /// <summary>Returns the highest feature level that a member supports, or null if the member is not connected.</summary>
    public int? GetSupportedLevel(MemberId member) => member == Self ? store.Commands.SupportedLevel : peers.GetSupportedLevel(member);

    public void SetReportedRemoved(bool isRemoved)
    {
        if (View.IsReportedRemoved == isRemoved) return;
        View.IsReportedRemoved = isRemoved;
        FindRemovalMarker(options, storage)?.Set(isRemoved);
    }

    /// <summary>
    /// Makes later starts fail with the same error, and returns the error with which to stop now. The write of the <see cref="StopMarker"/>
    /// is synchronous, so that it precedes the process exit.
    /// </summary>
    /// <param name="error">The cause and the remedy.</param>
    /// <param name="alternative">Another remedy, which ends with deleting the marker, or null.</param>
    public string StayStopped(string error, string? alternative = null)
    {
        if (Snapshots is not { Files: var files }) return error;
        var marker = new StopMarker(files, options.DataDirectory, storage.Incarnation);
        return marker.Write(alternative is null ? error : $"{error} {alternative}, and delete {marker.Path}.");
    }

    public RaftOptions ToRaftOptions(TimeProvider time) => new()
    {
        Self = Self,
        Incarnation = storage.Incarnation,
        Members = identity.IsJoining ? [] : [.. identity.Members.Select(member => member.Id).Order()],
        IsJoining = identity.IsJoining || storage.IsReset,
        IsCopy = IsCopy,
        IsCopyConfirmed = OriginStamp is { IsCopyConfirmed: true },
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
        LogMemoryBytes = LogMemoryBytes,
        // A smaller memory limit for entries that are applied and that every follower has.
        SettledLogMemoryBytes = LogMemoryBytes / 64,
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
        // A candidate has not applied its log yet, which can contain an earlier skip.
        var logged = FreshNumbers.FindReachedRevision(View.State.View.Revision, storage.Durable.Entries);

        // A seed is the snapshot from which a restored cluster bootstraps. Only after an import is that cluster its own origin.
        return new(time, () => Math.Max(logged, View.State.View.Revision), ElectionLogger)
        {
            IsImportedFromEtcd = storage.Durable.Snapshot is { IsSeed: true, Membership.Lineage: { } lineage }
                && lineage.Origin.Id == storage.ClusterId,
        };
    }
}
