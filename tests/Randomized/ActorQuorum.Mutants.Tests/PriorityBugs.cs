using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that keep the leadership from the member with the highest priority.</summary>
public sealed class PriorityBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Priorities = "src/ActorQuorum/Actors/Election/PriorityLeadershipTransfer.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("leadership handed to an equal priority",
            new Edit(Priorities,
                "follower.Priority > options.Priority && IsVoting(follower)",
                "follower.Priority >= options.Priority && IsVoting(follower)"),
            new Edit(Priorities, "&& IsFullyConnected(follower, now)", "")),
        Bug("former leader never asks for the leadership again",
            new Edit(Priorities, "now + s_resignation", "now + (s_resignation * 1000)")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug).Guarantee.ShouldBe("BestMemberLeads");

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { Nodes = 3, Seconds = 5, Faults = ["HandOver"], Options = ["ChoosesPriorities"] };
}
