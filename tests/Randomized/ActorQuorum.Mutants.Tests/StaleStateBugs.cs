using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that trust something outdated. Each must be found by the invariant for its rule, and not by a rare consequence.</summary>
public sealed class StaleStateBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Duties = "src/ActorQuorum/BackgroundTasks/BackgroundTaskContext.cs";
    private const string Core = "src/ActorQuorum.Core/Raft/";
    private const string Snapshots = Core + "RaftCore.Snapshots.cs";
    private const string Elections = Core + "RaftCore.Elections.cs";
    private const string Identity = Core + "RaftCore.Identity.cs";
    private const string Log = Core + "Log/RaftLog.cs";

    /// <summary>The log's own assertion would stop the node in some seeds, before the simulator's invariant can find the bug.</summary>
    private static readonly Edit WithoutAcknowledgementCheck = new(Log, "generation != Generation || lastIndex <= LastIndex", "true");

    private static readonly ImmutableArray<(Mutant Bug, string Rule)> All =
    [
        Bug("unneeded snapshot installed", "OnlyNeededSnapshotsAreInstalled", ["StraySnapshot"],
            new Edit(Snapshots, "AppliedIndex; if (_log.Matches(metadata.Index, metadata.Term)", "AppliedIndex; if (metadata.Index < 0")),
        Bug("snapshot installed over matching entries that are not committed yet", "OnlyNeededSnapshotsAreInstalled", ["StraySnapshot"],
            new Edit(Snapshots,
                "AppliedIndex; if (_log.Matches(metadata.Index, metadata.Term)", "AppliedIndex; if (metadata.Index <= _applyingIndex")),
        Bug("disk acknowledgement outlives a snapshot", "DurableIndexIsOnDisk", ["StraySnapshot"],
            new Edit(Log, "Generation++; DurableIndex = index;", "DurableIndex = index;"), WithoutAcknowledgementCheck),
        Bug("disk acknowledgement outlives a truncation", "DurableIndexIsOnDisk", ["StraySnapshot"],
            new Edit(Log, "Generation++; DurableIndex = Math.Min", "DurableIndex = Math.Min"), WithoutAcknowledgementCheck),
        Bug("verified position outlives its leader", "FollowerTrustsOnlyItsLeader", ["HandOver", "Crash"],
            new Edit(Elections, "_verifiedIndex = 0;", "")),
        Bug("snapshot verifies the entries after it", "FollowerTrustsOnlyItsLeader", ["StraySnapshot", "Partition"],
            new Edit(Snapshots, "Math.Max(_verifiedIndex, metadata.Index);", "_log.LastIndex;")),
        Bug("vote of a replaced directory counted", "ElectedByMajority", ["OldCopy"],
            new Edit(Elections, "&& reply.Incarnation != Membership.GetIncarnation(reply.From))", "&& reply.Incarnation == 0)")),
        Bug("new directory keeps a vote in the term that accepts it", "OneVotePerMember", ["Wipe"],
            new Edit(Identity, "Vote = Vote.IsNone ? Leader : Vote,", "")),
        Bug("expiry logged in a later term", "LeaseDecisionsStayInTheirTerm", ["StalledActor"],
            new Edit(Duties, "OnlyInTerm = Core.Term",
                "OnlyInTerm = payload.Span is [_, 14, ..] ? Core.Term : 0")),
        Bug("remaining time logged in a later term", "LeaseDecisionsStayInTheirTerm", ["StalledActor"],
            new Edit(Duties, "OnlyInTerm = Core.Term",
                "OnlyInTerm = payload.Span is [_, 14, ..] ? 0 : Core.Term")),
        Bug("hung disk not reported", "HungDiskIsReported", ["HungDisk"],
            new Edit(Core + "RaftCore.Trouble.cs", ": IsDiskHung ? MemberHealthIssue.DiskHung", "")),
        Bug("older copy not noticed", "LostEntriesAreReported", ["OldCopy"],
            new Edit(Core + "RaftCore.Trouble.cs", "CanVote && !hasEntry && !IsIgnoredByLeader;", "hasEntry && !hasEntry;")),
        Bug("new directory depends on the wall clock", "Liveness", ["WallClock", "Wipe"],
            new Edit("src/ActorQuorum/DataDirectories/Incarnations.cs",
                "Math.Max(now, (Volatile.Read(ref _highestKnown) >> RandomBits) + 1)", "now + 1")),
        Bug("restore takes revisions back", "NumbersNeverGoBack", ["Restore"],
            new Edit("src/ActorQuorum/StateMachine/ClusterCommands.cs", "skip.ApplyTo(state.Revision)", "state.Revision + 2")),
        Bug("second reader opens a snapshot for writing", "NoUnexpectedStop", ["Restore"],
            new Edit("src/ActorQuorum/Storage/Snapshots/SnapshotFiles.cs",
                "Files.OpenRead(snapshot.Path)", "Files.Open(snapshot.Path, false)")),
    ];

    private static ImmutableArray<Mutant> Bugs => [.. All.Select(each => each.Bug)];

    public static TheoryData<string> Names => GetNames(Bugs);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) =>
        AssertDetected(Bugs, bug).Guarantee.ShouldBe(All.Single(each => each.Bug.Name == bug).Rule);

    private static (Mutant, string) Bug(string name, string rule, ImmutableArray<string> faults, params ImmutableArray<Edit> edits) =>
        (new(name, edits)
        {
            Nodes = 3, Seconds = 15, FirstSeed = 3, Faults = faults, Leases = faults.Contains("StalledActor"),
        }, rule);
}
