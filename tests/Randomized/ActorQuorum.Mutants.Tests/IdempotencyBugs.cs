using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that let a write with an idempotency key happen twice, or take another write for it.</summary>
public sealed class IdempotencyBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Writes = "src/ActorQuorum/StateMachine/Deduplication/";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("idempotency key expires with the sessions",
            new Edit("src/ActorQuorum/BackgroundTasks/Compaction/DeduplicationExpiry.cs", "limits.IdempotencyKeyTime",
                "limits.WriteSessionTime")),
        Bug("idempotency key accepted for another request", new Edit(Writes + "IdempotencyKeys.cs", "stored.Write == write", "true")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug).Guarantee.ShouldBe("KeyedWritesHappenOnce");

    private static Mutant Bug(string name, Edit edit) =>
        new(name, edit) { Nodes = 3, Seconds = 15, Faults = ["HandOver"], Options = ["IdempotencyKeys"] };
}
