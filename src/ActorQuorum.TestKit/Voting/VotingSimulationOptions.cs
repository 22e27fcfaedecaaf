using System.Collections.Immutable;

namespace ActorQuorum.TestKit.Voting;

internal sealed record VotingSimulationOptions
{
    /// <summary>Determines all random choices.</summary>
    public required ulong Seed { get; init; }

    public int Nodes { get; init; } = 5;

    /// <summary>How long faults occur, in virtual time.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);

    public ImmutableArray<VotingFaultKind> Faults { get; init; } = VotingNemesis.All;

    /// <summary>Receives every event as text; null for none.</summary>
    public TextWriter? Trace { get; init; }
}
