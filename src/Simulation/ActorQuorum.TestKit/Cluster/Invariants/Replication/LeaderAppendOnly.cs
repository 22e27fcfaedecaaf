using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>Leader append-only (Raft figure 3): a leader never overwrites or deletes entries of its own log.</summary>
internal sealed class LeaderAppendOnly : ClusterInvariant
{
    public override void Changed(SimulatedNode node, CoreView before)
    {
        var core = node.Core;
        if (core.Role != Role.Leader || !before.IsLeaderIn(core.Term)) return;

        // The log's generation increases with each truncation.
        Require(
            core.Log.Generation == before.Generation && core.Log.LastIndex >= before.LastIndex,
            $"leader {node.Name} truncated its log in term {core.Term} (last index {before.LastIndex}, now {core.Log.LastIndex})");
    }
}
