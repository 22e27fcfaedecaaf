using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs of a journal that grows to several clusters, and of erasing an id.</summary>
public sealed class JournalClusterBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Node = "src/ActorQuorum/";
    private const string Appends = Node + "StateMachine/Journal/";
    private const string Slicing = "src/Integrations/ActorQuorum.Journals/Slicing/";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("sealed slice takes an append", new Edit(Appends + "Events/AppendApplier.cs", "!assignment.Owns(slice)", "slice < 0")),
        Bug("new cluster trusts a writer's head",
            new Edit(Appends + "Events/AppendApplier.cs",
                "record.IsContinuation ? AppendResult.Stored", "slice >= 0 ? AppendResult.Stored")),
        Bug("restored cluster takes an append", new Edit(Appends + "Events/AppendApplier.cs",
            "assignment.RaftId != batch.ClusterId", "assignment.Version < 0")),
        Bug("seal forgets the cluster's data", new Edit(Appends + "Sharding/MapChangeApplier.cs",
            "leavesData: hasData ||", "leavesData:")),
        Bug("old plugin reads a sealed head",
            new Edit(Appends + "Sharding/JournalRoutingGuard.cs", "range.Revision == 0", "range.Revision > 0")),
        Bug("reader keeps an old map",
            new Edit(Slicing + "ConfirmedReads.cs", "if (isCheckedByCluster) request.Revision", "if (request.Limit < 0) request.Revision"),
            new Edit(Slicing + "ConfirmedReads.cs", "current?.Token == assignment.Token ?", "current is not null ?")),
        Bug("query overtakes a seal", new Edit("src/Integrations/ActorQuorum.Journals/Querying/IndexMerge.cs",
                "_caughtUp.Contains(move.From)", "move.From >= 0")),
        Bug("recovery passes over lost events",
            new Edit(Slicing + "MultiClusterEventReader.cs", "is { } problem && !ToleratesHoles", "is { } problem && to < 0")),
        Bug("shared key keeps an erased id", new Edit(Appends + "Events/DeleteApplier.cs", "if (canErase &&", "if (revision < 0 &&")),
        Bug("purge leaves the value files",
            new Edit(Node + "Actors/Maintenance/FilePurger.cs", "number => number <= old.LastNumber", "number => number < 0")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    [Fact]
    public void The_shared_build_passes_while_no_bug_is_turned_on() => new MutatedCluster(Bug("none")).FindBug(seeds: 1).ShouldBeNull();

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { HasSeveralClusters = true, Seconds = 8, Faults = ["HandOver"] };
}
