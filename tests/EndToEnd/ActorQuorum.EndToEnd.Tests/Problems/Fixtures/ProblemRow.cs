using ActorQuorum.Replicas;

namespace ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

/// <param name="Kind">The problem.</param>
/// <param name="Scenario">Causes the problem, calls <see cref="Trial.SeeAsync"/>, and follows the remedy.</param>
/// <param name="Remedy">The words of the remedy that the scenario follows.</param>
internal sealed record ProblemRow(ProblemKind Kind, Func<Trial, Task> Scenario, string Remedy)
{
    /// <summary>A more severe problem that the same cause gives the same member. It then decides the probes.</summary>
    public ProblemKind? With { get; init; }

    /// <summary>Whether the row builds an older release, or waits for minutes.</summary>
    public bool IsLong { get; init; }

    public string Name => Kind.ToName();
}
