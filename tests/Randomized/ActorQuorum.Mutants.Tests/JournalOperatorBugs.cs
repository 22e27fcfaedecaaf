using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that give an actor a wrong state, or a projection too few events, after what an operator has done.</summary>
public sealed class JournalOperatorBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Appends = "src/ActorQuorum/StateMachine/Journal/";
    private const string Journals = "src/Integrations/ActorQuorum.Journals/";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("program follows the map of a copy",
            new Edit(Journals + "Slicing/JournalRouter.cs",
                "if (isRestored && (cluster.HasMap || !AcceptsAnyMap))", "if (isRestored && cluster.HasMap)"),
            new Edit(Journals + "Slicing/JournalRouter.cs", "adoptsMap: !isRestored || AcceptsAnyMap", "adoptsMap: true")),
        Bug("copy is accepted beside its original",
            new Edit(Journals + "ScaleOut/RestoredCopyGuard.cs",
                "if (!isServing) return false;", "if (found.Count >= 0) return isServing;")),
        Bug("snapshot ignores the record",
            new Edit(Journals + "Snapshots/SnapshotSaver.cs",
                "actor, CheckAsync, cancellationToken)", "actor, sequenceNr < 0 ? CheckAsync : null, cancellationToken)"),
            new Edit(Journals + "EventFingerprint.cs",
                "if (SequenceNr > record.Head) return false;", "if (SequenceNr > record.Head) return true;")),
        Bug("erasure does not close the id",
            new Edit(Journals + "PersistenceIds/IdEraser.cs",
                "foreach (var cluster in owners) { if (cluster ==", "foreach (var cluster in owners.Take(0)) { if (cluster ==")),
        Bug("recovery lacks a needed snapshot",
            new Edit(Journals + "PersistenceIds/IdRecovery.cs",
                "record.NeedsSnapshot && actor.HasRequestedSnapshot", "record.Head < 0 && actor.HasRequestedSnapshot")),
        Bug("append follows any writer",
            new Edit(Appends + "Events/AppendApplier.cs", "isBehind || leavesHole || hasOtherWriter", "isBehind || leavesHole")),
        Bug("move settles without the records",
            new Edit(Journals + "ScaleOut/IdRecordMover.cs", "if (id.IsValid && slices.Contains", "if (!id.IsValid && slices.Contains")),
        Bug("import lacks the snapshots",
            new Edit(Journals + "Exports/JournalImport.cs",
                "_ids.Values.Any(id => id.Snapshots.Count > 0)", "_ids.Values.Any(id => id.Snapshots.Count < 0)"),
            new Edit(Journals + "Exports/JournalImport.cs", "id.Trailer?.NeedsSnapshot == true", "id.Trailer?.Checksum == 1")),
        Bug("text to resume from has the returned position",
            new Edit(Journals + "Querying/IndexMerge.cs", "isKnown && !HasReturned", "isKnown")),
        Bug("worker begins at its furthest position",
            new Edit(Journals + "Projections/Offsets/SlicePositions.cs",
                "positions.Min(position => position.GetOffset", "positions.Max(position => position.GetOffset")),
        Bug("replaced worker stores its batch",
            new Edit(Journals + "Projections/Offsets/WorkerOffsets.cs", "writes.WhenUnchanged(key, _revision).Put", "writes.Put")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) => new(name, edits) { HasOperator = true, Seconds = 10 };
}
