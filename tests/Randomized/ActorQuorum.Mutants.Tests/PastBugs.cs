using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>
/// Bugs that the simulator once found in the product; see docs/internals/proof.md. They are rare, so each search starts at a seed that is
/// known to find the bug. If a search fails after a code change, find a new first seed.
/// </summary>
public sealed class PastBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Claims = "src/ActorQuorum.Core/Voting/VotingCore.Claims.cs";
    private const string Votes = "src/ActorQuorum.Core/Voting/VotingCore.Votes.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        new("truncation into a deleted segment rejected",
            new Edit("src/ActorQuorum/Storage/Wal/GroupLogState.cs", "if (!_isBaseProvisional)", "if (fromIndex > 0)"))
        {
            FirstSeed = 6, Nodes = 3, Snapshots = true, Faults = ["Crash", "Partition"],
        },

        // Needs a seed with a low snapshot rate, because that rate also limits hashing.
        new("state check ends before a small state is hashed",
            new Edit("src/ActorQuorum/Actors/Maintenance/StateHasher.cs", "Spend(sizeBytes)", "Spend(MaintenanceDiskQueue.PieceBytes)"),
            new Edit("src/ActorQuorum/BackgroundTasks/Alarms/CorruptionCheck.cs", "now >= _deadline", "now >= startedAt + timeout"))
        {
            FirstSeed = 30, Nodes = 3, Seconds = 15, Snapshots = true, Faults = ["FlipBit"],
        },
        new("request numbers reused after a restart",
            new Edit("src/ActorQuorum/Requests/PendingRequests.cs", "replica.FirstRequestId", "0"))
        {
            Nodes = 3, Seconds = 15, Faults = ["Crash"],
        },
        new("learner keeps following a dead leader",
            new Edit("src/ActorQuorum.Core/Raft/RaftCore.Timers.cs", "else if (!CanVote || !CanCampaign)", "else if (!CanVote)"))
        {
            Nodes = 3, Seconds = 15, Changes = true, Faults = ["Crash", "Partition"],
        },
        new("second formation founded before discovery completes",
            new Edit(Votes, "(VotesInFormation || _now - _startedAt", "(HasFormation || _now - _startedAt"))
        {
            FirstSeed = 26, Nodes = 2, Seconds = 5, UsesConstantElection = true,
        },
        new("member with a higher epoch ignores its removal",
            new Edit(Claims, "else if (IsRemovedBy(update) &&", "else if (update.Epoch.Counter > _counter && IsRemovedBy(update) &&"))
        {
            FirstSeed = 285, Seconds = 20, UsesConstantElection = true,
        },
        new("new member with the newest roster gets no votes", new Edit(Votes, "|| peer.Last.Stamp.CompareTo(_roster.Stamp) > 0", ""))
        {
            FirstSeed = 1098, Seconds = 20, UsesConstantElection = true,
        },
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void A_seed_fails_with_the_bug_and_passes_without_it(string bug)
    {
        var finding = AssertDetected(All, bug);
        var withoutBug = All.Single(mutant => mutant.Name == bug) with { Edits = [], FirstSeed = finding.Seed };
        new MutatedCluster(withoutBug).FindBug(seeds: 1).ShouldBeNull();
    }
}
