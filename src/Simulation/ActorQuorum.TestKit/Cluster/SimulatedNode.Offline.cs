using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Cluster.Invariants;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Cluster;

// Applies an operator's recovery commands to the disk of a stopped simulated node: reset, restoring a backup or a stale copy, and going
// solo (forming a new single-node cluster, like etcd's --force-new-cluster).
public sealed partial class SimulatedNode
{
    /// <summary>
    /// The generation number in the names of the node's data subdirectories. It increases whenever an offline command replaces the node's
    /// state.
    /// </summary>
    private int _era;

    /// <summary>The last durable index before an older copy replaced the data directory, until a detected copy has caught up.</summary>
    private long _indexBeforeRollback;

    /// <summary>Whether files were deleted under the running node, and its disk has not been replaced yet.</summary>
    internal bool HasLostFiles { get; set; }

    /// <summary>
    /// Whether the node has lost its data directory or has returned to a replaced one, and the cluster has not registered a new one since.
    /// </summary>
    internal bool HasLostDirectory { get; private set; }

    /// <summary>Whether the data directory was restored from a stale copy.</summary>
    internal bool IsOnOldCopy { get; private set; }

    /// <summary>Whether the node can tell that its directory is a copy, as after a file backup but not after a disk snapshot.</summary>
    internal bool HasCopiedFiles { get; set; }

    /// <summary>Whether the node lacks entries that it had stored before its data directory was rolled back to a stale copy.</summary>
    internal bool HasLostEntriesInRollback => DurableIndex < _indexBeforeRollback;

    /// <summary>Whether the node lacks entries after a rollback that it cannot detect by itself.</summary>
    internal bool IsOnRolledBackDisk => IsOnOldCopy && !HasCopiedFiles && (RecordedLog is null || HasLostEntriesInRollback);

    /// <summary>The id of the cluster stored on the node's disk; zero before the first start.</summary>
    internal ulong ClusterId => _storage?.ClusterId ?? 0;

    /// <summary>The solo node that has taken over this node's disk, or null.</summary>
    internal SimulatedNode? SoloNode { get; private set; }

    /// <summary>For a solo node, its counterpart in the original cluster; otherwise null.</summary>
    internal SimulatedNode? OriginalNode { get; private init; }

    /// <summary>Clears the log, the term and the vote.</summary>
    internal void ResetDisk()
    {
        Invariants.Wiped(this);
        using (var offlineStore = OfflineNodeStore.Open(Disk, Options)) offlineStore.Reset(Machine.NewIncarnation);
        RecordedLog = null;
        _era++;
        _indexBeforeRollback = 0;
        IsOnOldCopy = false;
        (HasLostDirectory, HasCopiedFiles) = (true, false);
    }

    /// <summary>
    /// Called when the node has concluded that its data directory is stale, because the leader knows a newer incarnation (directory ID) for
    /// it. Fails the run unless the node really has lost entries or had a newer directory, and then starts the repair.
    /// </summary>
    private void ReplaceDirectory(ulong knownIncarnation)
    {
        if (!HasLostEntriesInRollback && Incarnation >= Machine.HighestIncarnation)
            throw new GuaranteeViolationException("OnlyDamageIsRepaired", $"{Name} gives up an intact data directory");
        Machine.KnownIncarnation = knownIncarnation;
        RepairRequested?.Invoke(this);
    }

    internal DirectoryCopy CopyDirectory() => new(Disk.Image(), _era, Incarnation, RecordedLog!.State, Options.Join);

    /// <summary>Whether the copy is of the node's present directory, and was made after the cluster had registered it.</summary>
    internal bool IsCurrentDirectory(DirectoryCopy copy) => !HasLostDirectory && copy.Incarnation == Incarnation && copy.State.Proven;

    /// <summary>Rolls the data directory back to a copy that <see cref="CopyDirectory"/> made earlier.</summary>
    internal void RestoreCopy(DirectoryCopy copy)
    {
        var (lastIndex, isCurrent) = (Math.Max(DurableIndex, _indexBeforeRollback), IsCurrentDirectory(copy));
        WipeDisk();
        HasLostDirectory = !isCurrent;
        Options = Options with { Join = copy.Join };
        Disk = SimulatedDisk.Restore(_simulation.Random.Next(), copy.Files);
        _era = copy.Era;
        _indexBeforeRollback = lastIndex;
        IsOnOldCopy = true;
    }

    /// <summary>Restores a backup on a new disk, and returns the node of the new cluster. This node is left with an empty disk.</summary>
    /// <param name="backup">The bytes of the backup.</param>
    /// <param name="committed">All entries that the old cluster has committed.</param>
    /// <param name="intent">Whether the new cluster is a replacement or a fork.</param>
    internal SimulatedNode RestoreBackup(byte[] backup, IReadOnlyList<(Entry Entry, long InTerm)> committed, ClusterIntent intent)
    {
        const string path = "backups/cluster.snap";
        var disk = SimulatedDisk.Restore(_simulation.Random.Next(), new Dictionary<string, byte[]> { [path] = backup });
        var (head, _) = new SnapshotRestore(disk, Options, Machine.NewIncarnation) { Intent = intent }.RestoreAlone(
            disk.OpenRead(path), path, _simulation.Random.Next, Machine.Clock.GetUtcNow());
        return MoveToSoloCluster(disk, era: 1, [.. committed.Take((int)head.Index)], isRestored: true);
    }

    /// <summary>Returns a solo node's disk, which has been reset, to its counterpart in the original cluster.</summary>
    internal SimulatedNode Rejoin()
    {
        var original = OriginalNode ?? throw new InvalidOperationException($"{Name} has not left its cluster");
        original.Machine.RecordIncarnation(Machine.HighestIncarnation);
        original.Disk = Disk;
        original._era = _era;
        original.SoloNode = null;
        original.IsOutOfService = false;
        return original;
    }

    /// <summary>
    /// Moves this node's disk to a new single-node cluster and returns that cluster's node. This node is left with an empty disk.
    /// </summary>
    /// <param name="committed">All entries that the old cluster has committed. They supply the compacted part of the log.</param>
    internal SimulatedNode MakeSolo(IReadOnlyList<(Entry Entry, long InTerm)> committed)
    {
        var storedEntries = ReadStoredEntries(out var baseIndex, out var term);
        using (var offlineStore = OfflineNodeStore.Open(Disk, Options))
            offlineStore.MakeSolo(offlineStore.Read(), Machine.NewIncarnation, _simulation.Random.Next, Machine.Clock.GetUtcNow());

        // All entries on the disk count as committed in the new cluster, even if the old cluster never commits some of them.
        return MoveToSoloCluster(Disk, _era + 1, [.. committed.Take((int)baseIndex), .. storedEntries.Select(entry => (entry, term))]);
    }

    /// <summary>
    /// Creates the node of a new single-node cluster on <paramref name="disk"/>, with <paramref name="history"/> as its committed entries,
    /// and takes this node out of service.
    /// </summary>
    private SimulatedNode MoveToSoloCluster(
        SimulatedDisk disk, int era, IReadOnlyList<(Entry Entry, long InTerm)> history, bool isRestored = false)
    {
        List<SimulatedNode> soloCluster = [];
        var invariants = new InvariantSet(_simulation, soloCluster, history) { Snapshots = { IsRestored = isRestored } };
        var soloNode = new SimulatedNode(Number, _simulation, _network, Options, invariants, _logger)
        {
            OriginalNode = this,
            Builder = Builder,
            Disk = disk,
            _era = era,
        };
        if (Machine.HasChangedWallClock) soloNode.Machine.WallClockError = Machine.WallClockError;
        soloCluster.Add(soloNode);
        WipeDisk();
        SoloNode = soloNode;
        IsOutOfService = true;
        return soloNode;
    }

    private IReadOnlyList<Entry> ReadStoredEntries(out long baseIndex, out long term)
    {
        using var directory = DataDirectory.OpenStopped(Disk, Options.DataDirectory);
        using var storage = LiveStorage.Open(
            Disk, directory, Options.Log, new KeyValueStore(processors: Builder.ToProcessors(Name, _logger)), isOwner: false);
        using var log = storage.Log;
        baseIndex = storage.Durable.Base.Index;
        term = storage.Durable.State.Term;
        return [.. storage.ReadEntries(baseIndex)];
    }
}
