using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that lose events of Akka.Persistence, or hide them from a projection.</summary>
public sealed class JournalBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Append = "src/ActorQuorum/StateMachine/Journal/Events/AppendApplier.cs";
    private const string Offsets = "src/ActorQuorum/StateMachine/Journal/Offsets/OffsetIssuer.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("append accepted from a second writer", new Edit(Append, "head > record.KnownHighest", "head < 0")),
        Bug("restored journal continues its offsets",
            new Edit(Offsets, "_issued.ClusterId != context.ClusterId || hasSkipped",
                "_issued.ClusterId == 0 || (hasSkipped && count < 0)"),
            new Edit(Offsets, "Math.Max(_context.Time,", "Math.Max(0,")) with { Faults = ["Solo"] },
        Bug("append accepted after a hole", new Edit(Append, "head < record.KnownHighest", "head < 0"))
            with { Faults = ["Restore"] },
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params Edit[] edits) =>
        new(name, [.. edits]) { Nodes = 3, Seconds = 10, Faults = ["HandOver"], Options = ["Journal"] };
}
