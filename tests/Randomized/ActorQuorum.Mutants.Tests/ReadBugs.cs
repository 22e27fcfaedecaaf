using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that only clients can observe.</summary>
public sealed class ReadBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Reads = "src/ActorQuorum.Core/Raft/RaftCore.Reads.cs";
    private const string Waiters = "src/ActorQuorum/Requests/IndexWaiters.cs";
    private const string Requests = "src/ActorQuorum/Actors/Routing/RequestRouter.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        new Mutant("read served by a deposed leader",
            new Edit(Reads, "if (_roundReads.IsEmpty || ConfirmedRound() < _readRound) return;", "if (_roundReads.IsEmpty) return;"))
            with { Nodes = 3, Faults = ["Partition", "Pause"] },
        new Mutant("learners confirm reads",
            new Edit(Reads,
                "Membership.GetQuorumIndex(id =>",
                "Membership.Select(member => "
                + "member with { IsVoter = member.IsVoter || member.IsLearner }).GetQuorumIndex(id =>"))
            with { Nodes = 3, Changes = true },
        new("read served before an entry of the leader's term is committed",
            new Edit(Reads, "if (!HasCommittedInTerm) return;", "")),
        new Mutant("one follower confirms its read among five voters",
            new Edit(Reads, "Membership.IsQuorum(id => id == Self || id == witness.Member)", "true"))
            with { Nodes = 5 },
        new Mutant("read confirmed by an older round",
            new Edit(Reads, "SendReadRound(); _readRound = _round;", "_readRound = _round; SendReadRound();"))
            with { Faults = ["Partition", "Pause", "Delay"] },
        new("forwarded read served without a confirmation",
            new Edit(Requests,
                "if (request is { Kind: RequestKind.Query, Consistency: Consistency.Serializable })",
                "if (request.Kind == RequestKind.Query && (_leader == replica.Self && !request.IsForwarded))")),
        new("read does not wait for apply",
            new Edit(Requests, "Math.Max(reply.ReadIndex, reply.AppliedIndex)", "reply.AppliedIndex")),
        new("follower answers a write before it has applied it",
            new Edit(Requests, "Math.Max(reply.ReadIndex, reply.AppliedIndex)", "reply.ReadIndex")),
        new("read uses the applied index instead of the commit index",
            new Edit(Reads, "= (CommitIndex, _now, false);", "= (AppliedIndex, _now, false);")),
        new("command matched to its result by index, ignoring the term",
            new Edit(Waiters, "term == applied.Term ?", "result is not null ?")),
        new("replaced command reported as applied",
            new Edit(Waiters, "new(id, WaitOutcome.Replaced, index)", "new(id, WaitOutcome.Applied, index, new(0, null, 1, default))")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);
}
