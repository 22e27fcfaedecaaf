using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class SnapshotBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Storage = "src/ActorQuorum/Actors/Storage/SnapshotTrigger.cs";
    private const string Applier = "src/ActorQuorum/Actors/Storage/EntryApplier.cs";
    private const string Reader = "src/ActorQuorum/Storage/Snapshots/SnapshotReader.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("snapshot index lags behind its contents",
            new Edit(Storage,
                "new TakeSnapshot(store.Files.CaptureOwn(), _metadata)",
                "new TakeSnapshot(store.Files.CaptureOwn(), _metadata with { Index = _metadata.Index - 1 })")),
        Bug("snapshot records the first configuration instead of the latest",
            new Edit("src/ActorQuorum.Core/Raft/Log/SnapshotMetadata.cs",
                "membership = Membership.Decode(entry.Payload.Span);",
                "if (membership.Members.IsEmpty) membership = Membership.Decode(entry.Payload.Span);"))
            with { Changes = true },
        Bug("damaged snapshot installed",
            new Edit(Reader, "throw CorruptionError($\"the checksum of {what} does not match\"); _crc = crc;", "{ } _crc = crc;"),
            new Edit(Reader, "throw CorruptionError(\"its SHA-256 does not match\");", "return;"))
            with { Faults = ["Wipe", "Reset", "Partition"] },
        Bug("installed snapshot does not replace the state", new Edit(Applier, "install.Restore.Install();", "")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { Nodes = 3, Snapshots = true, Seconds = 15 };
}
