using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories;
using ActorQuorum.KeyValues;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster;

/// <content>Applies the <c>reset</c> and <c>solo</c> commands to the disk of a stopped node.</content>
public sealed partial class SimulatedNode
{
    private static readonly DateTimeOffset s_wallClockStart = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private int _era;

    /// <summary>The id of the cluster stored on the node's disk; zero before the first start.</summary>
    internal ulong ClusterId => _storage?.ClusterId ?? 0;

    /// <summary>The solo node that has taken over this node's disk, or null.</summary>
    internal SimulatedNode? SoloNode { get; private set; }

    /// <summary>For a solo node, its counterpart in the original cluster; otherwise null.</summary>
    internal SimulatedNode? OriginalNode { get; private init; }

    /// <summary>Clears the log, the term and the vote.</summary>
    internal void ResetDisk()
    {
        _invariants.Wiped(this);
        using (var offlineStore = OfflineNodeStore.Open(Disk, _options)) offlineStore.Reset(NewIncarnation);
        RecordedLog = null;
        _era++;
    }

    /// <summary>Returns a solo node's disk, which has been reset, to its counterpart in the original cluster.</summary>
    internal SimulatedNode Rejoin()
    {
        var original = OriginalNode ?? throw new InvalidOperationException($"{Name} has not left its cluster");
        (original.Disk, original._era, original.SoloNode, original.IsOutOfService) = (Disk, _era, null, false);
        return original;
    }

    /// <summary>
    /// Moves this node's disk to a new single-node cluster and returns that cluster's node. This node is left with an empty disk.
    /// </summary>
    /// <param name="committed">All entries that the old cluster has committed. They supply the compacted part of the log.</param>
    internal SimulatedNode MakeSolo(IReadOnlyList<(Entry Entry, long InTerm)> committed)
    {
        var storedEntries = ReadStoredEntries(out var baseIndex, out var term);
        using (var offlineStore = OfflineNodeStore.Open(Disk, _options))
            offlineStore.MakeSolo(offlineStore.Read(), NewIncarnation, _simulation.Random.Next, s_wallClockStart + _simulation.Now);
        List<SimulatedNode> soloCluster = [];

        // All entries on the disk count as committed in the new cluster, even if the old cluster never commits some of them.
        var invariants = new InvariantSet(
            _simulation, soloCluster, [.. committed.Take((int)baseIndex), .. storedEntries.Select(entry => (entry, term))]);
        var soloNode = new SimulatedNode(Number, _simulation, _network, _options, invariants, _logger)
        {
            OriginalNode = this,
            Builder = Builder,
            Disk = Disk,
            _era = _era + 1,
        };
        soloCluster.Add(soloNode);
        WipeDisk();
        (SoloNode, IsOutOfService) = (soloNode, true);
        return soloNode;
    }

    private IReadOnlyList<Entry> ReadStoredEntries(out long baseIndex, out long term)
    {
        using var storage = NodeStorage.Open(
            Disk, _options, Identity, NewIncarnation, new KeyValueStore(processors: Builder.ToProcessors(Name, _logger)));
        storage.Log.Dispose();
        (baseIndex, term) = (storage.Durable.Base.Index, storage.Durable.State.Term);
        return storage.Durable.Entries;
    }
}
