using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class ElectionBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Core = "src/ActorQuorum.Core/Raft/RaftCore.cs";
    private const string Membership = "src/ActorQuorum.Core/Raft/Members/Membership.cs";
    private const string Elections = "src/ActorQuorum.Core/Raft/RaftCore.Elections.cs";
    private const string Leadership = "src/ActorQuorum.Core/Raft/RaftCore.Leadership.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        new Mutant("vote not persisted",
            new Edit(Elections, "ChangeState(_state with { Vote = request.From });", "_state = _state with { Vote = request.From };"))
            with { Nodes = 3, Faults = ["Crash", "Delay"] },

        // A check in the core would stop the node at the second vote, so this bug removes the check too.
        new("vote granted twice in a term",
            new Edit(Elections, "&& (Vote.IsNone || Vote == request.From)", ""),
            new Edit(Elections, "&& (Leader.IsNone || Leader == request.From)", ""),
            new Edit(Core, "state.Term > _state.Term || _state.Vote.IsNone || state.Vote == _state.Vote,", "true,")),
        new("second vote granted but not recorded",
            new Edit(Elections, "&& (Vote.IsNone || Vote == request.From)", ""),
            new Edit(Elections, "&& (Leader.IsNone || Leader == request.From)", ""),
            new Edit(Elections,
                "ChangeState(_state with { Vote = request.From });",
                "if (Vote.IsNone) ChangeState(_state with { Vote = request.From });")),
        new("log freshness not checked",
            new Edit(Elections,
                "&& !UsesOldIncarnation(request) && _log.IsUpToDate(request.LastLogIndex, request.LastLogTerm);",
                "&& !UsesOldIncarnation(request);"),
            new Edit(Elections,
                "!UsesOldIncarnation(request) && _log.IsUpToDate(request.LastLogIndex, request.LastLogTerm))",
                "!UsesOldIncarnation(request))")),
        new("last term ignored in log freshness",
            new Edit("src/ActorQuorum.Core/Raft/Log/RaftLog.cs",
                "lastTerm > LastTerm || (lastTerm == LastTerm && lastIndex >= LastIndex)",
                "lastIndex >= LastIndex")),

        // Vote requests wait until the candidate's own vote is durable, which would hide the bug, so they are sent early too.
        new("own vote counted before it is durable",
            new Edit(Elections,
                "_votes.Clear(); ResetElectionDeadline(); RequestVotes(",
                "_votes.Clear(); _votes[Self] = true; ResetElectionDeadline(); RequestVotes("),
            new Edit(Core, "if (IsStateDurable) {", "if (IsStateDurable || Role == Role.Candidate) {")),
        new("member votes although it may have lost its state",
            new Edit(Elections, "CanVote && request.Term == Term", "request.Term == Term"),
            new Edit(Elections, "(CanVote || request.CopyId != 0) && request.Term >= Term", "request.Term >= Term")),
        new("wiped follower's match index kept",
            new Edit("src/ActorQuorum.Core/Raft/Progress.cs",
                "MatchIndex = SentCommitIndex = 0; NextIndex = lastIndex + 1;",
                "NextIndex = lastIndex + 1;")),
        new("term not persisted",
            new Edit(Elections,
                "ChangeState(_state with { Term = term, Vote = MemberId.None });",
                "_state = _state with { Term = term, Vote = MemberId.None };")),
        new("denied vote counted as granted",
            new Edit(Elections, "_votes[reply.From] = reply.IsGranted;", "_votes[reply.From] = true;")),
        new Mutant("vote from an older term counted",
            new Edit(Elections, "if (Role != expectedRole || reply.RequestTerm != Term) return;", "if (Role != expectedRole) return;"))
            with { Nodes = 3, Faults = ["Delay"], Seconds = 15 },
        new("half of the members counted as a majority",
            new Edit(Membership, "return count * 2 > voters.Length;", "return count * 2 >= voters.Length;"),
            new Edit(Membership, "values[(values.Length - 1) / 2]", "values[values.Length / 2]")) { Nodes = 4 },
        new("quorum is one member too small",
            new Edit(Membership, "return count * 2 > voters.Length;", "return count * 2 >= voters.Length - 1;"),
            new Edit(Membership, "values[(values.Length - 1) / 2]", "values[(values.Length + 1) / 2]")),
        new("leader ignores a higher term in a reply",
            new Edit(Leadership,
                "BecomeFollower(reply.Term, MemberId.None, RoleCause.HigherTerm, reply.From); return null;",
                "return null;")),
        new("pre-vote granted despite an active leader",
            new Edit(Elections,
                "if (HasActiveLeader && !request.IsTransfer)",
                "if (HasActiveLeader && !request.IsTransfer && !request.IsPreVote)")),
        new("successor becomes leader without an election",
            new Edit("src/ActorQuorum.Core/Raft/RaftCore.Transfer.cs",
                "Campaign(RoleCause.HandedOver, isTransfer: true);",
                "Campaign(RoleCause.HandedOver, isTransfer: true); BecomeLeader();")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);
}
