using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: a node detects corrupt values only if an injected fault has corrupted its files. Without this check, automatic
/// repair from other members would hide a bug that loses values in a crash.
/// </summary>
internal sealed class OnlyFaultsDamageValues(ValueCounts coverage) : ClusterInvariant
{
    private long _repaired;
    private bool _wasDiskFull;

    public void Check(SimulatedNode node)
    {
        if (node.Values.Store is not { } store) return;
        var (found, repaired) = store.RepairQueue.Totals;
        if (found > 0 && !node.Values.WasCorrupted) Require(false, $"{node.Name} has found a damaged value, but no fault has damaged one");
        if (node.Actors!.View.IsIndexCorrupt && !node.Values.WasCorrupted) Require(false, $"{node.Name} has a damaged index file");

        // The rest only updates the coverage counters.
        coverage.Repaired += repaired - _repaired;
        if (store.WriteBuffer.IsDiskFull && !_wasDiskFull) coverage.FullDisks++;
        _repaired = repaired;
        _wasDiskFull = store.WriteBuffer.IsDiskFull;
    }

    public override void Crashed(SimulatedNode node)
    {
        if (node.Failure?.Message.Contains(ValueFiles.Suffix) == true) coverage.FailedFlushes++;
    }
}
