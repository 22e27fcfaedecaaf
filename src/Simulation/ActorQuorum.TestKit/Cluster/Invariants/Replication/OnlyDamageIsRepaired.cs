using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>
/// Simulator invariant: a member stops serving because its state has diverged from the others only if an injected fault has corrupted some
/// member's memory. Without this check, automatic repair would hide a bug that makes replicas diverge.
/// </summary>
internal sealed class OnlyDamageIsRepaired(IReadOnlyList<SimulatedNode> nodes, CoverageCounts coverage) : ClusterInvariant
{
    private readonly HashSet<SimulatedNode> _repairing = [];

    public void Check(SimulatedNode node)
    {
        var replica = node.Actors!.View;
        if (replica.IsDivergent)
            Require(nodes.Any(other => other.CorruptedKeys.Count > 0), $"{node.Name} has withdrawn, but no state is damaged");
        if (!replica.NeedsReplacementState) _repairing.Remove(node);
        else if (_repairing.Add(node)) coverage.Repairs++;
    }
}
