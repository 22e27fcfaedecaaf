using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that the runs under pressure must find.</summary>
public sealed class PressureBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Node = "src/ActorQuorum/";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("watch from the past skips a revision between two reads",
            new Edit(Node + "StateMachine/Watches/Watch.cs", "latest = revision; break;", "latest = revision + 1; break;")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) => new(name, edits) { UnderPressure = true };
}
