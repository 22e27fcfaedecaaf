using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>
/// Simulator invariant: a cluster that was created by a restore or by the <c>solo</c> command (like etcd's <c>--force-new-cluster</c>)
/// serves only revisions and terms that are higher than the old cluster's. Applications use these numbers as fencing tokens, so they must
/// keep increasing.
/// </summary>
internal sealed class NumbersNeverGoBack(SimulatedCluster old) : ClusterInvariant
{
    public override void Changed(SimulatedNode node, CoreView before)
    {
        // A node serves clients only after it has applied an entry of its own term.
        var core = node.Core;
        if (core.Role != Role.Leader || core.AppliedIndex < core.Log.BaseIndex || core.Log.TermAt(core.AppliedIndex) != core.Term) return;
        foreach (var member in old.RunningNodes)
        {
            Require(
                node.Revision > member.Revision && core.Term > member.Term,
                $"{node.Name} has revision {node.Revision} in term {core.Term}, and {member.Name} {member.Revision} in {member.Term}");
        }
    }
}
