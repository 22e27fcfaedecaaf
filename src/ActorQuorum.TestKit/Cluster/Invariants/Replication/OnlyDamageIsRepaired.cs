using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>A member withdraws only after a fault has changed some member's memory.</summary>
internal sealed class OnlyDamageIsRepaired(IReadOnlyList<SimulatedNode> nodes, CoverageCounts coverage) : ClusterInvariant
{
    private readonly HashSet<SimulatedNode> _repairing = [];

    public void Check(SimulatedNode node)
    {
        var replica = node.Actors!.Replica;
        if (replica.IsDivergent)
            Require(nodes.Any(other => other.ChangedKeys.Count > 0), $"{node.Name} has withdrawn, but no state is damaged");
        if (!replica.View.NeedsOtherState) _repairing.Remove(node);
        else if (_repairing.Add(node)) coverage.Repairs++;
    }
}
