using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>Election safety (Raft figure 3): there is at most one leader per term.</summary>
internal sealed class ElectionSafety : ClusterInvariant
{
    private readonly SortedDictionary<long, string> _leaders = [];

    public override void Changed(SimulatedNode node, CoreView before)
    {
        if (node.Core.Role != Role.Leader || _leaders.TryAdd(node.Core.Term, node.Name)) return;
        var first = _leaders[node.Core.Term];
        var cause = node.IsDurable ? "" : ". With storage = memory, a restart of all nodes forgets the terms: use storage = disk";
        Require(first == node.Name, $"{first} and {node.Name} both lead term {node.Core.Term}{cause}");
    }
}
