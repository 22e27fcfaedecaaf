using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>
/// The term, the commit index and the applied index never decrease. A restart resets both indexes, and a lost disk also resets the term.
/// </summary>
internal sealed class IndexesNeverFall : ClusterInvariant
{
    private readonly SortedDictionary<int, long> _terms = [];

    public override void Changed(SimulatedNode node, CoreView before)
    {
        var core = node.Core;
        var term = Math.Max(before.Term, _terms.GetValueOrDefault(node.Number));
        Require(core.Term >= term, $"{node.Name} falls from term {term} to {core.Term}");
        Require(core.CommitIndex >= before.CommitIndex, $"{node.Name} falls from commit index {before.CommitIndex} to {core.CommitIndex}");
        Require(
            core.AppliedIndex >= before.AppliedIndex,
            $"{node.Name} falls from applied index {before.AppliedIndex} to {core.AppliedIndex}");
    }

    public override void Crashed(SimulatedNode node)
    {
        // Only a durable term must survive.
        if (node.IsDurable && node.RecordedLog is { } disk) _terms[node.Number] = disk.State.Term;
    }

    public override void Wiped(SimulatedNode node) => _terms.Remove(node.Number);
}
