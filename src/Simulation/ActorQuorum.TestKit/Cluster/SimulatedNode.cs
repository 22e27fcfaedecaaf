using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.TestKit.Cluster.Invariants;
using ActorQuorum.TestKit.Cluster.Invariants.Disk;
using ActorQuorum.TestKit.Cluster.Network;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// A node of a <see cref="SimulatedCluster"/>: the production actors, log and key-value store on a simulated host, disk and network.
/// </summary>
public sealed partial class SimulatedNode
{
    /// <summary>
    /// A fixed cache size. A real node derives the size from the machine's memory, which would make a run depend on the machine.
    /// </summary>
    private const long DefaultCacheBytes = 1 << 20;

    /// <summary>
    /// The default is large enough to keep the key index in memory unless a test asks for index files, because <see cref="FlipBit"/> works
    /// only on an in-memory index.
    /// </summary>
    private const long DefaultIndexMemoryBytes = 1L << 40;

    /// <summary>The simulated delay before a background thread matches changes against watches.</summary>
    private static readonly TimeSpan s_watchMatchDelay = TimeSpan.FromMicroseconds(100);

    private readonly Simulation _simulation;
    private readonly SimulatedNetwork _network;
    private readonly ILogger _logger;
    private LiveStorage? _storage;
    private KeyValueStore? _store;

    internal SimulatedNode(
        int number, Simulation simulation, SimulatedNetwork network, NodeOptions options, InvariantSet invariants, ILogger logger)
    {
        Number = number;
        _simulation = simulation;
        _network = network;
        Options = WithFixedMemory(options);
        Invariants = invariants;
        _logger = logger;
        Machine = new(simulation);
        Values = new(this);
        Identity = ClusterIdentity.Create(options);
        Disk = new(simulation.Random.Next());
    }

    /// <summary>The name of the node.</summary>
    public string Name => Options.Name;

    /// <summary>Whether the node is running.</summary>
    public bool IsRunning => Process is { IsStopped: false };

    /// <summary>Why the node stopped itself, or null.</summary>
    public Exception? Failure => Process?.Failure;

    /// <summary>The current role. The node must be running.</summary>
    public Role Role => Core.Role;

    /// <summary>The current term. The node must be running.</summary>
    public long Term => Core.Term;

    /// <summary>The terms of the entries in the log. The node must be running.</summary>
    public IReadOnlyList<long> LogTerms =>
        [.. Enumerable.Range(0, (int)(Core.Log.LastIndex - Core.Log.BaseIndex))
            .Select(offset => Core.Log.TermAt(Core.Log.FirstIndex + offset))];

    /// <summary>The index of the last entry that was replaced by a snapshot. The node must be running.</summary>
    public long LogBaseIndex => Core.Log.BaseIndex;

    /// <summary>The index of the last entry in the newest durable snapshot; zero if there is none.</summary>
    public long SnapshotIndex => Snapshot?.Header.Metadata.Index ?? 0;

    /// <summary>The highest index known to be committed. The node must be running.</summary>
    public long CommitIndex => Core.CommitIndex;

    /// <summary>The index of the last applied entry. The node must be running.</summary>
    public long AppliedIndex => Core.AppliedIndex;

    /// <summary>Whether the node can vote and counts toward quorums. The node must be running.</summary>
    public bool CanVote => Core.CanVote;

    /// <summary>The keys and values in the node's store. The node must be running.</summary>
    public IReadOnlyDictionary<string, string> Content => StringCommands.ReadContent(Store);

    /// <summary>The ids of the leases in the node's store. The node must be running.</summary>
    public IReadOnlyList<long> Leases => [.. View.Keys.Leases.All.Select(lease => lease.Id)];

    /// <summary>The revision of the node's store. The node must be running.</summary>
    public long Revision => Store.Revision;

    /// <summary>The oldest revision that can be read; -1 before the first compaction. The node must be running.</summary>
    public long CompactedRevision => View.Compacted;

    /// <summary>A hash of the node's store, including the history. The node must be running.</summary>
    public string Digest => ContentDigest.Compute(View);

    /// <summary>The latency of the node's disk.</summary>
    public DiskLatency DiskLatency { get; set; } = DiskLatency.Fast;

    /// <summary>
    /// The maximum random delay before an actor handles its messages; zero by default. Use it to simulate a busy machine.
    /// </summary>
    public TimeSpan MaxTurnDelay { get; set; }

    /// <summary>The drift of the node's clock in parts per million; negative if the clock is slow.</summary>
    public long ClockDriftPerMillion
    {
        get => Machine.Clock.DriftPerMillion;
        set => Machine.Clock.DriftPerMillion = value;
    }

    internal IEnumerable<ActiveAlarm> Alarms => Store.View.Alarms.Raised;

    internal KeyValueView View => Store.View;

    /// <summary>Configures the node's processors. A change takes effect at the next start.</summary>
    internal QuorumBuilder Builder { get; set; } = new();

    /// <summary>
    /// Called with the processor's name when a user's command handler throws on this node, except when the handler runs only to compare its
    /// result with the leader's.
    /// </summary>
    internal Action<string, Exception>? ProcessorFailed { get; init; }

    /// <summary>
    /// The simulated software version, as the set of commands that it supports, which the node will run from its next start.
    /// </summary>
    internal CommandSet InstalledRelease { get; set; } = CommandSet.Current;

    /// <summary>The release that the node was last started with.</summary>
    internal CommandSet Release { get; private set; } = CommandSet.Current;

    /// <summary>
    /// The highest feature level (the cluster-wide version that determines which commands may be used) that any release on this node has
    /// supported.
    /// </summary>
    internal int HighestReleaseLevel { get; private set; }

    /// <summary>The feature level that the node has applied. The node must be running.</summary>
    internal int Level => Store.Level;

    /// <summary>Called when the node asks to be restarted with an empty data directory, because its data is unusable.</summary>
    internal Action<SimulatedNode>? RepairRequested { get; init; }

    /// <summary>Called when the node asks to be restarted from the state on its disk.</summary>
    internal Action<SimulatedNode>? ReloadRequested { get; set; }

    /// <summary>Whether the node is out of service. Such a node is not restarted when the faults end.</summary>
    internal bool IsOutOfService { get; set; }

    /// <summary>The keys that faults have corrupted on this node, bypassing the log.</summary>
    internal HashSet<string> CorruptedKeys { get; } = [];

    /// <summary>The node's position in its cluster, starting at 1.</summary>
    internal int Number { get; }

    internal SimulatedMachine Machine { get; }

    internal ValueInspector Values { get; }

    internal string ValueDirectory => EraDirectories.GetValuePath(Options.DataDirectory, _era);

    /// <summary>
    /// The unique ID of the node's data directory, which changes when the directory is replaced; zero before the first start.
    /// </summary>
    internal ulong Incarnation => _storage?.Incarnation ?? 0;

    internal ClusterIdentity Identity { get; private set; }

    internal MemberId Id => Identity.Self.Id;

    internal bool IsDurable => Options.Storage == StorageKind.Disk;

    /// <summary>Whether the cluster has registered the node's current data directory, which a node needs before it may vote.</summary>
    internal bool IsDirectoryRegistered => RecordedLog?.State.Proven == true;

    /// <summary>Whether the node has a process, including one that has failed and has not been cleaned up yet.</summary>
    internal bool HasProcess => Actors is not null;

    internal string LogDirectory => EraDirectories.GetLogPath(Options.DataDirectory, _era);

    internal SimulatedDisk Disk { get; set; }

    /// <summary>
    /// The simulator's own record of what was written to the log, against which the invariants check the node. It survives a crash, but not
    /// the loss of the disk.
    /// </summary>
    internal RecordedLog? RecordedLog { get; private set; }

    internal SnapshotFile? Snapshot => _storage?.Snapshots?.Newest;

    /// <summary>The last index on disk, in the log or in a snapshot. With in-memory storage, applied entries count as well.</summary>
    internal long DurableIndex => Math.Max(RecordedLog?.LastIndex ?? 0, IsDurable ? SnapshotIndex : AppliedIndex);

    internal NodeOptions Options { get; private set; }

    internal TimeSpan ElectionTimeout => Options.Election.Timeout;

    /// <summary>The node's actors, or null if it is not running.</summary>
    internal RaftActors? Actors { get; private set; }

    internal InvariantSet Invariants { get; }

    internal SimulatedProcess? Process { get; private set; }

    internal RaftCore Core => Actors?.Core ?? throw new InvalidOperationException($"{Name} is not running");

    internal WatchHub Watches => Store.Watches;

    internal DiskSpaceAccount DiskSpace => Actors!.Replica.Disk!;

    internal LimitOptions Limits => Options.Limits;

    private KeyValueStore Store => _store ?? throw new InvalidOperationException($"{Name} is not running");

    /// <inheritdoc/>
    public override string ToString() => Name;

    /// <summary>Starts the node from the state on its disk.</summary>
    /// <exception cref="IOException">The data on the disk is corrupt.</exception>
    internal void Start()
    {
        try
        {
            StartProcess();
        }
        catch (NewerFormatException) when (InstalledRelease == SimulatedReleases.Older)
        {
            // The data is too new for the older release, so upgrade the node, as the error message tells an operator to do.
            Invariants.Features.OnReleaseTooOld(this, InstalledRelease);
            InstalledRelease = SimulatedReleases.Newer;
            StartProcess();
        }
    }

    private static NodeOptions WithFixedMemory(NodeOptions options) => options with
    {
        Log = options.Log with
        {
            CacheSizeBytes = options.Log.CacheSizeBytes ?? DefaultCacheBytes,
            IndexMemoryBytes = options.Log.IndexMemoryBytes ?? DefaultIndexMemoryBytes,
        },
    };

    private void StartProcess(SimulatedProcess? application = null)
    {
        var process = new SimulatedProcess(_simulation, Number, Machine.RestartClock(), () => MaxTurnDelay) { Host = application };
        var store = new KeyValueStore(processors: Builder.ToProcessors(Name, _logger, ProcessorFailed))
        {
            Limits =
            {
                QuotaBytes = Options.Log.QuotaBytes ?? long.MaxValue,
                IsQuotaFixed = Options.Log.QuotaBytes is not null,
                DiskQuotaBytes = Options.Log.DiskQuotaBytes ?? long.MaxValue,
            },
            Commands = InstalledRelease,
        };
        store.Watches.Run = compare => process.After(s_watchMatchDelay, compare);
        Disk.MaxOpenFiles = StorageKeepsItsDescriptors.Limit;
        Identity = NodeIdentityResolver.Find(Disk, Options);
        var storage = LiveStorage.Open(Disk, Options, Identity, Machine.NewIncarnation, store);

        // When the node discards a value file, record the file as corrupt, so that the invariants do not report its missing values as a
        // bug.
        storage.Values?.Files.Discarding += number => Values.RecordCorruption(storage.Values.Files.GetPath(number));
        SimulatedReleases.CloseIfNewer(storage, InstalledRelease);
        var log = new RecordedLog(storage.Log, storage.Durable, storage.ReadEntries(storage.Durable.Base.Index), () => _simulation.Now)
        {
            // Verifies that the log can still be recovered each time old segments are deleted.
            CheckTrim = trim => TrimmedLogRecovers.Check(this, storage.ClusterId, trim),
        };
        var stored = NodeIdentityResolver.FromStorage(Identity, storage);
        var peers = new SimulatedPeers(
            _network, Id, stored.Members.Select(member => member.Id).Where(id => id != Id), message => Invariants.Sent(this, message),
            () => Actors?.View.MayNotKnowItsLeader == true);
        var previousLog = RecordedLog;
        (Process, _storage, _store, RecordedLog) = (process, storage, store, log);
        (Release, HighestReleaseLevel) = (InstalledRelease, Math.Max(HighestReleaseLevel, InstalledRelease.SupportedLevel));
        if (previousLog is not null && IsDurable) Invariants.Recovered(this, previousLog, storage.Durable);
        Invariants.Started(this, storage.Durable);
        var replica = new Replica(Options, stored, storage, store, peers, _ => _logger)
        {
            Seed = _simulation.Random.Next(),
            Log = log,
            IsCopy = HasCopiedFiles,
            Disk = new(Disk, Options.DataDirectory, Options.Log.ReserveBytes, process.Clock) { Period = TimeSpan.Zero },
            Repair = () => RepairRequested?.Invoke(this),
            ReplaceDirectory = ReplaceDirectory,
            Reload = Options.Log.InstallBytes is null ? null : () => ReloadRequested?.Invoke(this),
        };
        Actors = new(process.CreateActorHost(Options.Limits.TurnMessages, thread => Machine.GetLatency(thread, DiskLatency)), replica);

        // The actors have taken over the recovered log entries, so the storage can release its copies.
        storage.ForgetCommands();
        Actors.Core.Watcher = new InvariantCoreObserver(this, Invariants, _network.Subscriptions);
        process.Stepped = () =>
        {
            // HasCopiedFiles tells a starting node that its data directory was restored from a file backup. Clear it once the Raft core has
            // stopped treating the directory as a copy, so that the next start is a normal one.
            if (HasCopiedFiles && Actors?.Core.IsCopy == false) (HasCopiedFiles, _indexBeforeRollback) = (false, 0);
            HasLostDirectory = HasLostDirectory && (!IsDirectoryRegistered || HasCopiedFiles);
            StorageKeepsItsDescriptors.Check(this);
            Invariants.Stepped(this);
        };

        // The process ID is random and, because of the lowest bit, never zero. The contact's numbers are placeholders, because the
        // simulated network has no ports. A test can write an old log with a lower level, and its nodes must still accept each other.
        var identity = new PeerOptions
        {
            ClusterId = storage.ClusterId, Self = Id, Incarnation = storage.Incarnation, Process = _simulation.Random.Next() | 1,
            Contact = new(Name, Name, 1, 0), SupportedLevel = Math.Max(Release.SupportedLevel, Release.PreviousLevel),
            PreviousLevel = Release.PreviousLevel, GetClusterLevel = () => store.Level, GetAnnouncement = () => replica.View.Announcement,
        };
        _network.Connect(new(Number, identity, Actors.Host, peers.IsPeer, process, Invariants));
    }

    /// <summary>Stops the node gracefully: pending requests are completed or failed, and then the log is closed.</summary>
    internal void Stop(Action onStopped)
    {
        if (Actors is not { } actors) return;
        actors.StopClock();
        actors.StopNode(ShutdownReason.Stop, () => actors.StopStorage(() => _simulation.After(TimeSpan.Zero, () =>
        {
            // Another fault may have killed the process in the meantime.
            if (Actors == actors) onStopped();
        })));
    }

    /// <summary>
    /// Kills the process between two steps. <paramref name="mode"/> determines what happens to bytes that were not flushed.
    /// </summary>
    internal void Crash(CrashMode mode)
    {
        Process?.Crash();

        // A watch could otherwise keep trying to read from the closed files.
        if (Values.Store is { Files.IsEmpty: false }) Watches.Stop();
        _storage?.Dispose();
        Actors?.Handlers?.Dispose();
        _network.Disconnect(Id);
        if (mode is CrashMode.Tear or CrashMode.Sectors && Disk.HasUnflushedBytes(ValueDirectory)) Invariants.Coverage.Values.TornFiles++;
        Disk.Crash(mode);
        (Actors, _store) = (null, null);
        Invariants.Crashed(this);
    }

    /// <summary>Replaces the disk of a stopped node with an empty one.</summary>
    internal void WipeDisk()
    {
        Invariants.Wiped(this);
        Disk = new(_simulation.Random.Next());
        RecordedLog = null;

        // Also forget any rollback to a stale copy, and restart the era, which is the generation number in the names of the data
        // subdirectories.
        (_era, _indexBeforeRollback, IsOnOldCopy) = (0, 0, false);
        (HasLostDirectory, HasCopiedFiles) = (true, false);
    }

    /// <summary>
    /// Configures the node to join the cluster of <paramref name="members"/> at its next start instead of bootstrapping a new one.
    /// </summary>
    internal void JoinAs(ulong clusterId, IReadOnlyList<MemberInfo> members)
    {
        Options = Options with { Join = new(clusterId, Id, members) };
        Identity = ClusterIdentity.Create(Options);
    }

    /// <summary>Changes the store without a log entry, to test that the invariants detect the change.</summary>
    internal void PutBypassingLog(string key)
    {
        CorruptedKeys.Add(key);
        Store.Apply(0, StringCommands.Put(key, "forged"));
    }

    internal void FlipBit(string key)
    {
        CorruptedKeys.Add(key);
        MemoryCorruption.FlipBit(Store, key);
    }

    /// <summary>Returns the newest value of a key directly from the store's index, or null.</summary>
    internal string? Read(string key) => MemoryCorruption.Read(Store, key);

    /// <summary>Returns the checksum of a key's newest value, or null. It never reads the disk.</summary>
    internal uint? ReadChecksum(string key) => MemoryCorruption.ReadChecksum(Store, key);

    /// <summary>Returns an entry of the Raft log. An entry that was evicted from memory is taken from <see cref="RecordedLog"/>.</summary>
    internal Entry GetEntry(long index) => index >= Core.Log.FirstLoadedIndex ? Core.Log[index] : RecordedLog![index];

    internal void Pause(TimeSpan duration) => Process?.Pause(duration);

    /// <summary>
    /// Opens a backup, and passes it to <paramref name="read"/> after a delay. Nothing is read if the backup cannot be opened or is
    /// aborted, or if the node has stopped or restarted by then.
    /// </summary>
    internal void ReadBackupAfter(TimeSpan delay, Action<SnapshotExport> read)
    {
        var actors = Actors!;
        actors.Export(new(export => _simulation.After(delay, () => ReadIfOpen(export)), static (_, _) => { }));

        void ReadIfOpen(SnapshotExport export)
        {
            if (Actors != actors || !IsRunning) return;
            using var open = export;
            if (!export.Aborted.IsCancellationRequested) read(export);
        }
    }
}
