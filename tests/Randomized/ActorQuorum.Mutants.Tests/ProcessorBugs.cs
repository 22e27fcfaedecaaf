using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that let an outcome follow another state than its handler has read, or let a member miss it.</summary>
public sealed class ProcessorBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Gate = "src/ActorQuorum/Actors/Processors/ProcessorGate.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("handlers run before the log is applied", new(Gate, "replica.State.AppliedIndex >= _readIndex", "_readIndex >= 0")),
        Bug("writes overtake running handlers", new(Gate, "(_commands.Count == 0 && !isForProcessor)", "!isForProcessor")),
        Bug("outcomes outlive a refused write that they have read",
            new("src/ActorQuorum/StateMachine/OutcomeCommands.cs", "outcome.Writes.Count > 0 &&", "outcome.Writes.Count < 0 &&")),
        Bug("snapshot between the parts of an outcome",
            new("src/ActorQuorum/Actors/Storage/SnapshotTrigger.cs", "store.Outcomes.Parts.IsOpenAt(_applied.Index)", "false")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, Edit edit) =>
        new(name, edit) { Nodes = 3, Seconds = 15, Snapshots = true, Faults = ["Crash"], Options = ["Processors"] };
}
