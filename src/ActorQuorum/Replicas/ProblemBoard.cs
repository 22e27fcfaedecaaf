using System.Collections.Immutable;

namespace ActorQuorum.Replicas;

/// <param name="Kind">The kind of problem.</param>
/// <param name="Description">A sentence that names the member and the problem.</param>
/// <param name="Remedy">Advice for the operator, as a sentence.</param>
internal sealed record NodeProblem(ProblemKind Kind, string Description, string Remedy);

/// <summary>
/// The current problems of a node, and those that other members have reported. The code that finds a problem sets and clears it. Any
/// thread can use this class, and a call that changes nothing takes no lock.
/// </summary>
internal sealed class ProblemBoard(MemberId self = default)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, IReadOnlyList<MemberProblem>> _reported = [];
    private volatile ImmutableSortedDictionary<ProblemKind, NodeProblem> _own = ImmutableSortedDictionary<ProblemKind, NodeProblem>.Empty;
    private volatile IReadOnlyList<MemberProblem> _published = [];

    /// <summary>The node's own problems: at most one of each kind, in the order of the kinds.</summary>
    public IEnumerable<NodeProblem> All => _own.Values;

    /// <inheritdoc cref="NodeStatus.Problems"/>
    public IReadOnlyList<MemberProblem> Published => _published;

    public NodeProblem? Find(ProblemKind kind) => _own.GetValueOrDefault(kind);

    public void Set(NodeProblem problem)
    {
        if (Find(problem.Kind) == problem) return;
        lock (_gate) Publish(_own.SetItem(problem.Kind, problem));
    }

    public void Clear(ProblemKind kind)
    {
        if (Find(kind) is null) return;
        lock (_gate) Publish(_own.Remove(kind));
    }

    /// <summary>Replaces the problems of another member.</summary>
    public void SetReported(MemberId member, IReadOnlyList<MemberProblem> problems)
    {
        lock (_gate)
        {
            if (problems.Count > 0) _reported[member.Value] = problems;
            else if (!_reported.Remove(member.Value)) return;
            Publish(_own);
        }
    }

    private void Publish(ImmutableSortedDictionary<ProblemKind, NodeProblem> own)
    {
        _own = own;
        _published = [.. own.Values.Select(ToPublic), .. _reported.Values.SelectMany(problems => problems)];
    }

    private MemberProblem ToPublic(NodeProblem problem) => new(self, problem.Kind.ToName(), problem.Description, problem.Remedy)
    {
        IsWarning = problem.Kind.GetSeverity() == Severity.Warning,
    };
}
