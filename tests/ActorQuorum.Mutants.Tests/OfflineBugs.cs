using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs of <c>solo</c> and <c>reset</c>.</summary>
public sealed class OfflineBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string One = "src/ActorQuorum.Core/Raft/Members/ClusterOfOne.cs";
    private const string Stopped = "src/ActorQuorum/DataDirectories/OfflineNodeStore.cs";
    private const string Gate = "src/ActorQuorum/Remoting/PeerGate.cs";
    private const string Era = "src/ActorQuorum/DataDirectories/DataDirectoryReset.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Of("Solo", "solo keeps its term", new Edit(One, "Math.Max(held.State.Term, held.LastTerm) + 1;", "Math.Max(held.State.Term, held.LastTerm);")),
        Of("Solo", "solo keeps its cluster id", new Edit(Stopped, "            ClusterId = DataDirectory.Draw(newClusterId), Inc", "            ClusterId = Identity.ClusterId, Inc")),
        Of("Solo", "solo keeps the members", new Edit(One, "[.. held.Entries, new Entry(index, term, EntryKind.Configuration, membership.Encode())]", "[.. held.Entries]")),
        Of("Solo", "solo goes on with what is in its snapshot alone",
            new Edit(One, "var index = held.LastIndex + 1;", "var index = snapshot.Index + 1;"),
            new Edit(One, "[.. held.Entries, new Entry(", "[.. held.Entries.Where(entry => entry.Index < index), new Entry(")),
        Of("Reset", "reset keeps the incarnation", new Edit(
            Stopped, "Incarnation = DataDirectory.Draw(newIncarnation), Era = Identity.Era + 1, IsReset = true }", "Incarnation = Identity.Incarnation, Era = Identity.Era + 1, IsReset = true }")),
        Of("Reset", "reset keeps term and vote",
            new Edit(Stopped, "Era = Identity.Era + 1, IsReset = true },\n        _segmentSizeBytes);",
                "Era = Identity.Era + 1, IsReset = true },\n        _segmentSizeBytes, Read().Durable.State);"),
            new Edit(Era, "IdentityFile identity, long segmentSizeBytes) =>\n        Begin(files, root, identity, segmentSizeBytes, _ => { });",
                "IdentityFile identity, long segmentSizeBytes, HardState? state = null) =>\n        Begin(files, root, identity, segmentSizeBytes, log => log.Write([new Persist(0, state, 0, [], 0, 0, 0, [])]));")),

        // The only founder of a cluster can found one without other nodes. If the cluster has grown, the reset node would become a second
        // cluster.
        Of("Reset", "reset node founds", new Edit("src/ActorQuorum/Actors/Startup/NodeSetup.cs", "IsJoining = IsJoining || IsReset,", "IsJoining = IsJoining,"))
            with { Nodes = 1, Changes = true },

        Of("Solo", "peers of another cluster let in", new Edit(Gate, "if (header.ClusterId != self.ClusterId)", "if (header.ClusterId == 0)")),
    ];

    public static TheoryData<string> Names => NamesOf(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds(string bug) => Find(All, bug);

    private static Mutant Of(string fault, string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { Nodes = 3, Snapshots = true, Faults = [fault, "Crash"], Seconds = 10 };
}
