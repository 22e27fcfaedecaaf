namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>The nodes that a program's machine can reach. A restart of the program does not change them.</summary>
internal sealed class ProgramReach(string program)
{
    private HashSet<string> _side = [];
    private bool _isIsolated;

    public bool Includes(SimulatedNode node) => !_isIsolated && (_side.Count == 0 || _side.Contains(node.Name));

    /// <summary>Whether the program reaches a node, and no other one is better because it has a majority.</summary>
    public bool Prefers(SimulatedNode node, SimulatedCluster cluster) =>
        Includes(node) && (CanServe(node, cluster) || !cluster.Nodes.Any(other => Includes(other) && CanServe(other, cluster)));

    public void Partition(string[][] sides) => _side = [.. sides.Where(side => side.Contains(program)).SelectMany(side => side)];

    public void Isolate() => _isIsolated = true;

    public void Heal()
    {
        _side.Clear();
        _isIsolated = false;
    }

    /// <summary>A node that knows no leader counts only during an election.</summary>
    private static bool CanServe(SimulatedNode node, SimulatedCluster cluster) => cluster.ReachesMajority(node)
        && (!node.Actors!.View.Core.Leader.IsNone || cluster.Leader is not { } leader || !cluster.ReachesMajority(leader));
}
