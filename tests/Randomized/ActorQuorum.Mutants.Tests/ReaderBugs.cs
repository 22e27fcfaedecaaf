using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that delete or alter a file while something still reads it, or mislead its reader.</summary>
public sealed class ReaderBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Node = "src/ActorQuorum/";
    private const string Files = Node + "Storage/Snapshots/SnapshotFiles.cs";
    private const string View = Node + "StateMachine/Views/KeyValueView.cs";
    private const string Values = Node + "Storage/Values/ValueFiles.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("snapshot deleted while it is being read", new Edit(Files, "|| _readers.ContainsKey(path)", "")),
        Bug("value file deleted while a backup reads an older snapshot",
            new Edit(Files, "_known.Values.Any(snapshot => snapshot.References", "new[] { _newest }.Any(snapshot => snapshot?.References")),
        Bug("transfer does not protect its snapshot",
            new Edit(Node + "Actors/Snapshots/SnapshotSender.cs",
                "disk.Snapshots.Open(snapshot), host.Now);",
                "disk.Snapshots.Open(snapshot), host.Now); disk.Snapshots.Release(snapshot);"))
            with { Faults = ["Crash", "Partition"], Options = [] },
        Bug("number of a deleted value file used again while an old view refers to it",
            new Edit(Values, "checked((int)(uint)Interlocked.Increment(ref _lastNumber))",
                "Enumerable.Range(1, ++_lastNumber).First(free => !_files.ContainsKey(free))")),
        Bug("freed value reported as damaged to a slow reader",
            new Edit(Values, "into) : ValueProblem.Deleted;", "into) : ValueProblem.Corrupt;")),
        Bug("old view reads a revision that was compacted meanwhile",
            new Edit(View, "if (readRevision < compacted.Watermark.For(", "if (readRevision < Watermark.For("),
            new Edit(View, "return readRevision < compacted.Watermark.For(", "return readRevision < Watermark.For(")),
        Bug("hash does not notice a compaction",
            new Edit(View, "compacted.Watermark != Watermark;", "compacted.Value < Compacted;")),
        Bug("donor does not read its value files",
            new Edit(Node + "Actors/Values/ValueRepairer.cs",
                "found.ModRevision != wanted.Revision",
                "found.ModRevision != wanted.Revision || found.Reference is not null"))
            with { Faults = ["DamageValues"] },
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) => new(name, edits)
    {
        Nodes = 3, Seconds = 10, Faults = ["Delay"], ValueFiles = true, Compacts = true, Snapshots = true, Options = ["SlowReaders"],
    };
}
