using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs in the code that keeps values and entries on the disk.</summary>
public sealed class ValueBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Snapshots = "src/ActorQuorum/Actors/Snapshots/";
    private const string State = "src/ActorQuorum/StateMachine/";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("values not flushed before their snapshot", ["PowerLoss", "InterruptedReclaim"],
            new Edit(Snapshots + "SnapshotTaker.cs", "replica.Values!.Writer.Flush();", "{ }")),
        Bug("value file deleted while a snapshot refers to it", ["Crash", "InterruptedReclaim"],
            new Edit("src/ActorQuorum/Actors/Values/ValueReclaimer.cs", "!disk.Snapshots.RefersTo(file.Number)", "true")),
        Bug("value file deleted under a snapshot that is being written", ["ClockDrift"],
            new Edit("src/ActorQuorum/Actors/Values/ValueReclaimer.cs", "taker.InProgressIndex is null && retired", "retired"))
            with { Options = ["LargeSnapshots"] },
        Bug("damaged value sent unchecked", ["DamageValues"],
            new Edit(
                "src/ActorQuorum/Storage/Snapshots/ExpandedSnapshot.cs", "values.Read(location, crc, buffer.AsSpan(0, length));",
                "values.Files.Read(location, crc, buffer.AsSpan(0, length));")),
        Bug("checksum of a value not verified", ["DamageValues"],
            new Edit("src/ActorQuorum/Storage/Values/ValueFiles.cs", "&& (crc is null || Crc32C.Append(0, into) == crc) ?", "?")),
        Bug("old versions skipped when space is reclaimed", ["Crash"],
            new Edit(State + "Lsm/Merges/ValueScan.cs", "index.Versions(NextKey)", "index.Versions(NextKey).DistinctBy(next => next.Key)")),
        Bug("imported values reclaimed before their snapshot is installed", ["StalledActor", "Partition", "SlowDisk"],
            new Edit(
                "src/ActorQuorum/Storage/Values/ValueCopier.cs", "_file = null;",
                "_file?.State = ValueFileState.Sealed; _file = null;")),
        Bug("entry from the disk used after a truncation", ["Partition", "OneWayCut", "Delay"],
            new Edit("src/ActorQuorum.Core/Raft/Log/LogCursor.cs", "if (log.TermAt(entry.Index) != entry.Term) break;", ""))
            with { Nodes = 5, Seconds = 20, Snapshots = false, OperationsPerSecond = 1000 },
        Bug("blocked node ignores the snapshot that it asked for", ["DamageValues"],
            new Edit(Snapshots + "SnapshotReceiver.cs", "replica.Values?.Blocking is not null", "false")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, ImmutableArray<string> faults, Edit edit) =>
        new(name, edit) { Nodes = 3, Seconds = 10, Faults = faults, ValueFiles = true, Compacts = true, Snapshots = true };
}
