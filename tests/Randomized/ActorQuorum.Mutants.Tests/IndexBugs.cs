using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs in the code that keeps keys in index files.</summary>
public sealed class IndexBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Node = "src/ActorQuorum/";
    private const string State = Node + "StateMachine/";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("index file not flushed before its snapshot", ["PowerLoss"],
            new Edit(Node + "Storage/Tables/BlockWriter.cs", "File.Flush();", "")),
        Bug("index file deleted while a snapshot lists it", ["Crash"],
            new Edit(Node + "Actors/Indexes/IndexSpaceManager.cs", "|| disk.Snapshots.RefersTo(file.Number)", "")),
        Bug("merge drops a tombstone that hides an older run", ["Crash"],
            new Edit(State + "Lsm/SortedRuns/SortedRunWriter.cs", "< compacted && !shadowsLive", "< compacted")),
        Bug("value file retired although it was open at the capture", ["Crash"],
            new Edit(State + "Snapshots/ManifestCapture.cs", "in _sealedValueFiles.Where(",
                "in _sealedValueFiles.Concat(store.Files.All).Where(")),
        Bug("transfer leaves out compacted deletes", ["Partition", "Crash"],
            new Edit(State + "Snapshots/SSTableManifest.cs", "&& revision >= Header.Compacted", ""),
            new Edit(State + "KeyValueRestore.cs", "CheckLiveKeyCount(source, files.Runs.NetKeys);", "")),
        Bug("damaged index is not replaced", ["DamageValues"],
            new Edit(Node + "Actors/Snapshots/SnapshotReceiver.cs", "IsStateDamaged = replica.IsStateUnusable,", "")),
        Bug("merge step loses a version when it cuts within a key", ["Crash"],
            new Edit(State + "Lsm/SortedRuns/SortedRunWriter.cs",
                "new(next.Key, next.ModRevision)", "new(next.Key, next.ModRevision - 1)")),
        Bug("values that a merge step has moved are not flushed", ["PowerLoss"],
            new Edit(State + "Lsm/Merges/MergeStep.cs", "Values?.Flush();", "")),
        Bug("list of layers forgets a cut", ["Crash"],
            new Edit(State + "Lsm/SortedRuns/SSTableSlice.cs",
                "_isWhole ? 0 : 1); if (_isWhole) return;", "0); if (File is not null) return;")),
        Bug("range repair drops the older versions of a key", ["DamageValues"],
            new Edit(
                Node + "Actors/Indexes/IndexRepairServer.cs", "!readable.Accept(next)", "!readable.Accept(next) || !readable.IsNewKey")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, ImmutableArray<string> faults, params Edit[] edits) => new(name, [.. edits])
    {
        Nodes = 3, Seconds = 10, Faults = faults, ValueFiles = true, Compacts = true, Snapshots = true, Options = ["IndexFiles"],
    };
}
