using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>
/// Raft §5.4.2: a leader commits by counting replicas only for entries of its own term. An entry from an earlier term can still be
/// overwritten, even if a majority has stored it (figure 8).
/// </summary>
internal sealed class CommitNeedsCurrentTerm : ClusterInvariant
{
    public override void Changed(SimulatedNode node, CoreView before)
    {
        var core = node.Core;
        var isStillLeader = core.Role == Role.Leader && before.IsLeaderIn(core.Term);
        if (!isStillLeader || core.CommitIndex == before.CommitIndex) return;
        var term = core.Log.TermAt(core.CommitIndex);
        Require(term == core.Term, $"{node.Name} leads term {core.Term} and commits up to entry {core.CommitIndex} of term {term}");
    }
}
