using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: the last entry that a node's Raft core considers durable really is on its disk. This checks that the core ignores a
/// late write completion whose entries a snapshot or another leader has replaced in the meantime.
/// </summary>
internal sealed class DurableIndexIsOnDisk(CoverageCounts coverage) : ClusterInvariant
{
    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not Persisted persisted) return;
        var log = node.Core.Log;

        // The log's generation increases whenever entries are truncated or replaced.
        if (persisted.Generation != log.Generation) coverage.LateAcknowledgements++;
        var index = log.DurableIndex;
        if (index != log.BaseIndex && (index > log.LastIndex || !node.RecordedLog!.Contains(index, log.TermAt(index))))
            Require(false, $"{node.Name} considers entry {index} durable, but its disk does not have that entry");
    }
}
