using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>
/// A cluster that a restore or <c>solo</c> has created serves no revision and no term that the old cluster has used. Fencing tokens are
/// revisions or terms, so they keep rising.
/// </summary>
internal sealed class NumbersNeverGoBack(SimulatedCluster old) : ClusterInvariant
{
    public override void Changed(SimulatedNode node, CoreView before)
    {
        // A node answers clients only after it has applied an entry of its own term.
        var core = node.Core;
        if (core.Role != Role.Leader || core.AppliedIndex < core.Log.BaseIndex || core.Log.TermAt(core.AppliedIndex) != core.Term) return;
        foreach (var member in old.Nodes.Where(member => member.IsRunning))
        {
            Require(
                node.Revision > member.Revision && core.Term > member.Term,
                $"{node.Name} has revision {node.Revision} in term {core.Term}, and {member.Name} {member.Revision} in {member.Term}");
        }
    }
}
