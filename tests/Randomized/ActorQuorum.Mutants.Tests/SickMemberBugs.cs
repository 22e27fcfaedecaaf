using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that make a sick member worse than a dead one.</summary>
public sealed class SickMemberBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Node = "src/ActorQuorum/";
    private const string Withdrawal = Node + "BackgroundTasks/Members/UnhealthyMemberDrainer.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("one full disk vetoes all puts",
            new Edit(Node + "Replicas/MemberHealthView.cs", "return isFull &&", "return member.IsNone &&")),
        Bug("unhealthy leader keeps leading", new Edit(Withdrawal, "if (successors.Count == 0) return;", "if (_attempts == 0) return;")),
        Bug("unhealthy member keeps its clients", new Edit(Withdrawal, "var shouldDrain = isDue &&", "var shouldDrain = _attempts < 0 &&")),
        Bug("drained member returns while it is behind", new Edit(Withdrawal, "&& !HasCaughtUp();", "&& _attempts < 0 && !HasCaughtUp();")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) => new(name, edits) { HasSickMembers = true };
}
