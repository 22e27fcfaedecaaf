namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>The nodes that a program's machine can reach. A restart of the program does not change them.</summary>
internal sealed class ProgramReach(string program)
{
    private HashSet<string> _side = [];
    private bool _isIsolated;

    public bool Includes(SimulatedNode node) => !_isIsolated && (_side.Count == 0 || _side.Contains(node.Name));

    public void Partition(string[][] sides) => _side = [.. sides.Where(side => side.Contains(program)).SelectMany(side => side)];

    public void Isolate() => _isIsolated = true;

    public void Heal()
    {
        _side.Clear();
        _isIsolated = false;
    }
}
