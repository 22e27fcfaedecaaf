using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// The last entry that a core considers durable is on its disk. An acknowledgement of the disk therefore has no effect if a snapshot
/// or another leader has replaced its entries in the meantime.
/// </summary>
internal sealed class DurableIndexIsOnDisk(CoverageCounts coverage) : ClusterInvariant
{
    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not Persisted persisted) return;
        var log = node.Core.Log;
        if (persisted.Generation != log.Generation) coverage.LateAcknowledgements++;
        var index = log.DurableIndex;
        if (index != log.BaseIndex && (index > log.LastIndex || !node.RecordedLog!.Contains(index, log.TermAt(index))))
            Require(false, $"{node.Name} considers entry {index} durable, but its disk does not have that entry");
    }
}
