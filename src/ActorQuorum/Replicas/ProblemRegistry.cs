using System.Collections.Immutable;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Replicas;

/// <summary>A condition that a node reports to its operator, such as a nearly full disk.</summary>
/// <param name="Kind">The kind of problem.</param>
/// <param name="Description">A sentence that names the member and the problem.</param>
/// <param name="Remedy">Advice for the operator, as a sentence.</param>
internal sealed record NodeProblem(ProblemKind Kind, string Description, string Remedy);

/// <summary>
/// The registry of a node's current *problems*: named conditions that it reports to its operator through its status, metrics and health
/// probes. It also holds the problems that other members have reported. The code that detects a problem sets and clears it, and this class
/// logs both events. It is thread-safe, and a call that changes nothing takes no lock.
/// </summary>
internal sealed class ProblemRegistry(MemberInfo self, ILogger? logger)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, IReadOnlyList<MemberProblem>> _reported = [];
    private volatile ImmutableSortedDictionary<ProblemKind, NodeProblem> _own = ImmutableSortedDictionary<ProblemKind, NodeProblem>.Empty;
    private volatile IReadOnlyList<MemberProblem> _published = [];

    /// <summary>The node's own problems: at most one of each kind, in the order of the kinds.</summary>
    public IEnumerable<NodeProblem> All => _own.Values;

    /// <inheritdoc cref="NodeStatus.Problems"/>
    public IReadOnlyList<MemberProblem> Published => _published;

    /// <summary>The first of the node's own problems that makes it unhealthy, so that it should be drained, or null.</summary>
    public NodeProblem? DrainCause { get; private set; }

    /// <summary>A counter that increases whenever one of the node's own problems begins or ends.</summary>
    public int ChangeCount { get; private set; }

    public NodeProblem? Find(ProblemKind kind) => _own.GetValueOrDefault(kind);

    public void Set(NodeProblem problem)
    {
        var earlier = Find(problem.Kind);
        if (earlier == problem) return;
        lock (_gate) Publish(_own.SetItem(problem.Kind, problem));

        // Log again only if the remedy has changed, because a description can contain numbers that change constantly.
        if (earlier?.Remedy == problem.Remedy) return;
        logger?.Log(GetLevel(problem.Kind), "{Problem} {Remedy} ({Kind})", problem.Description, problem.Remedy, problem.Kind.ToName());
    }

    /// <summary>Sets a problem, or clears it if there is no description.</summary>
    public void SetOrClear(ProblemKind kind, string? description, string remedy)
    {
        if (description is null) Clear(kind);
        else Set(new(kind, description, remedy));
    }

    public void SetOrClear(ProblemKind kind, NodeProblem? problem) => SetOrClear(kind, problem?.Description, problem?.Remedy ?? "");

    public void Clear(ProblemKind kind)
    {
        if (Find(kind) is null) return;
        lock (_gate) Publish(_own.Remove(kind));
        logger?.LogInformation("The problem {Kind} of {Node} is resolved", kind.ToName(), self.Name);
    }

    /// <summary>Returns the kinds of a member's own problems, excluding those about the cluster as a whole.</summary>
    public IEnumerable<ProblemKind> KindsOf(MemberId member) => _published.Count == 0
        ? []
        : _published.Where(problem => problem.Member == member).Select(ProblemKinds.GetKind).Where(kind => !kind.IsAboutCluster());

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

    private static LogLevel GetLevel(ProblemKind kind) => kind switch
    {
        ProblemKind.Starting or ProblemKind.CannotVote => LogLevel.Information,
        ProblemKind.UpkeepBlocked or ProblemKind.StateDiffers or ProblemKind.Corrupt => LogLevel.Error,
        _ => LogLevel.Warning,
    };

    private void Publish(ImmutableSortedDictionary<ProblemKind, NodeProblem> own)
    {
        var hasChanged = own.Count != _own.Count;
        _own = own;
        DrainCause = own.Values.FirstOrDefault(problem => problem.Kind.MakesUnhealthy());
        _published = [.. own.Values.Select(ToPublic), .. _reported.Values.SelectMany(problems => problems)];
        if (hasChanged) ChangeCount++;
    }

    private MemberProblem ToPublic(NodeProblem problem) => new(self.Id, problem.Kind.ToName(), problem.Description, problem.Remedy)
    {
        IsWarning = problem.Kind.GetSeverity() == Severity.Warning,
    };
}
