using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs in <c>solo</c> and <c>reset</c>.</summary>
public sealed class OfflineBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Solo = "src/ActorQuorum.Core/Raft/Log/ClusterOfOne.cs";
    private const string Store = "src/ActorQuorum/DataDirectories/Offline/OfflineNodeStore.cs";
    private const string Gate = "src/ActorQuorum/Remoting/PeerMessageValidator.cs";
    private const string Reset = "src/ActorQuorum/DataDirectories/Offline/DataDirectoryReset.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("Solo", "solo keeps its term",
            new Edit(Solo, "current.LastTerm) + 1, minTerm);", "current.LastTerm), 0 * minTerm);")),
        Bug("Solo", "solo keeps its cluster id",
            new Edit(Store, "ClusterId = lineage.Cluster.Id,", "ClusterId = Identity.ClusterId,")),
        Bug("Solo", "solo keeps the members",
            new Edit(Solo,
                "[.. current.Entries, new Entry(index, term, EntryKind.Configuration, membership.Encode())]",
                "[.. current.Entries]")),
        Bug("Solo", "solo drops the entries after its snapshot",
            new Edit(Solo, "var index = current.LastIndex + 1;", "var index = snapshot.Index + 1;"),
            new Edit(Solo, "[.. current.Entries, new Entry(", "[.. current.Entries.Where(entry => entry.Index < index), new Entry(")),
        Bug("Reset", "reset keeps the incarnation",
            new Edit(Store,
                "Incarnation = DataDirectory.NextNonZero(newIncarnation), Era = Identity.Era + 1, IsReset = true",
                "Incarnation = Identity.Incarnation, Era = Identity.Era + 1, IsReset = true")),
        Bug("Reset", "reset keeps term and vote",
            new Edit(Store,
                "Era = Identity.Era + 1, IsReset = true, }, options.SegmentSizeBytes);",
                "Era = Identity.Era + 1, IsReset = true, }, options.SegmentSizeBytes, Read().Durable.State);"),
            new Edit(Reset,
                "IdentityFile identity, long segmentSizeBytes) => Begin(files, root, identity, segmentSizeBytes, _ => { });",
                "IdentityFile identity, long segmentSizeBytes, HardState? state = null) => "
                + "Begin(files, root, identity, segmentSizeBytes, log => "
                + "log.Write([new PersistRequest(0, state, 0, [], 0, 0, 0, [])]));")),

        // A sole initial member bootstraps without other nodes, so it forms a second cluster if it is reset after the cluster has grown.
        Bug("Reset", "reset node founds a new cluster",
            new Edit("src/ActorQuorum/Replicas/Replica.cs", "identity.IsJoining || storage.IsReset,", "identity.IsJoining,"))
            with { Nodes = 1, Changes = true },

        Bug("Solo", "peers from another cluster accepted",
            new Edit(Gate, "if (header.ClusterId != self.ClusterId)", "if (header.ClusterId == 0)")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string fault, string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { Nodes = 3, Snapshots = true, Faults = [fault, "Crash"], Seconds = 10 };
}
