using System.Collections.Immutable;

namespace ActorQuorum.TestKit.Voting;

/// <summary>The settings of a <see cref="VotingSimulationRun"/>.</summary>
public sealed record VotingSimulationOptions
{
    /// <summary>Determines all random choices.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The number of nodes.</summary>
    public int Nodes { get; init; } = 5;

    /// <summary>How long faults occur, in virtual time.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The faults that the seed chooses from.</summary>
    public ImmutableArray<VotingFaultKind> Faults { get; init; } = VotingNemesis.All;

    /// <summary>Receives every event as text; null for none.</summary>
    public TextWriter? Trace { get; init; }
}
