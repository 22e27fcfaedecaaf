using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class WatchBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Store = "src/ActorQuorum/StateMachine/StoreState.cs";
    private const string Restore = "src/ActorQuorum/StateMachine/Lsm/KeyIndexBuilder.cs";
    private const string Hub = "src/ActorQuorum/StateMachine/Watches/WatchHub.cs";
    private const string Watch = "src/ActorQuorum/StateMachine/Watches/Watch.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("watch waits for a revision that was already matched",
            new Edit(Hub, "else if (_matchedRevision >= watch.NextRevision) return false;", "")),
        Bug("watch rereads old revisions after waking up",
            new Edit(Hub, "watch.NextRevision = Math.Max(watch.NextRevision, first);", "watch.NextRevision = first;")),
        Bug("watch from a future revision starts immediately",
            new Edit(Watch, "from > 0 ? from :", "from > 0 ? Math.Min(from, hub.Source.History.Revision + 1) :")),
        Bug("watches not notified of an installed snapshot",
            new Edit(Store, "SetRevision(restored.Revision); UpdateWatchSource();", "SetRevision(restored.Revision);")),
        Bug("snapshot loses the change at the compacted revision",
            new Edit(Restore, "ModRevision >= compacted", "ModRevision > compacted")),
        Bug("watch silently skips compacted revisions",
            new Edit(Watch, "if (source.Retained.For(Options.Keys) > start)", "if (history.Oldest > long.MaxValue - 1)"))
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { Nodes = 3, Snapshots = true, Compacts = true, Seconds = 15 };
}
