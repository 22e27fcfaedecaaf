using System.Collections.Immutable;

namespace ActorQuorum.NodeState;

/// <summary>What can be wrong with a node that keeps running. The numbers are sent to other members, so they never change.</summary>
internal enum ProblemKind
{
    /// <summary>No member can supply a damaged value.</summary>
    LostValues = 1,

    /// <summary>The node is behind, and cannot install the leader's snapshot.</summary>
    CannotCatchUp = 2,

    DiskNearlyFull = 3,

    MemoryNearlyFull = 4,

    DescriptorsNearlyUsed = 5,
}

/// <param name="Kind">The kind of problem.</param>
/// <param name="Description">What is wrong, as a sentence that names the member.</param>
/// <param name="Remedy">What the operator should do, as a sentence.</param>
internal sealed record NodeProblem(ProblemKind Kind, string Description, string Remedy);

/// <summary>The current problems of a node. The code that finds a problem sets and clears it. Any thread can use this class.</summary>
internal sealed class NodeProblems
{
    private ImmutableSortedDictionary<ProblemKind, NodeProblem> _problems = ImmutableSortedDictionary<ProblemKind, NodeProblem>.Empty;

    /// <summary>At most one problem of each kind, in the order of the kinds.</summary>
    public IEnumerable<NodeProblem> All => Volatile.Read(ref _problems).Values;

    public NodeProblem? Find(ProblemKind kind) => Volatile.Read(ref _problems).GetValueOrDefault(kind);

    public void Set(NodeProblem problem) =>
        ImmutableInterlocked.Update(ref _problems, static (problems, added) => problems.SetItem(added.Kind, added), problem);

    public void Clear(ProblemKind kind) =>
        ImmutableInterlocked.Update(ref _problems, static (problems, removed) => problems.Remove(removed), kind);
}
