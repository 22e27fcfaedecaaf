using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that only clients can observe.</summary>
public sealed class ReadBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Reads = "src/ActorQuorum.Core/Raft/RaftCore.Reads.cs";
    private const string Storage = "src/ActorQuorum/Actors/Storage/StorageActor.cs";
    private const string Pending = "src/ActorQuorum/Actors/Requests/PendingRequests.cs";
    private const string Requests = "src/ActorQuorum/Actors/NodeActor.Requests.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        new Mutant("read served by a deposed leader",
            new Edit(Reads, "if (_roundReads.IsEmpty || ConfirmedRound() < _readRound) return;", "if (_roundReads.IsEmpty) return;"))
            with { Nodes = 3, Faults = ["Partition", "Pause"] },
        new Mutant("learners confirm reads",
            new Edit(Reads,
                "_memberships.Latest.GetQuorumIndex(id =>",
                "_memberships.Latest.Select(member => "
                + "member with { IsVoter = member.IsVoter || member.IsLearner }).GetQuorumIndex(id =>"))
            with { Nodes = 3, Changes = true },
        new("read served before an entry of the leader's term is committed",
            new Edit(Reads, "if (_log.TermAt(CommitIndex) != Term) return;", "")),
        new("command with an unknown outcome retried",
            new Edit(Requests,
                "if (request.IsQuery) _pending.Defer(request); else Fail(",
                "if (request.Kind >= 0) _pending.Defer(request); else Fail(")),
        new Mutant("read confirmed by an older round",
            new Edit(Reads, "BroadcastHeartbeat(); _readRound = _round;", "_readRound = _round; BroadcastHeartbeat();"))
            with { Faults = ["Partition", "Pause", "Delay"] },
        new("forwarded read served without a confirmation",
            new Edit(Requests,
                "if (request.Kind == RequestKind.Query && request.Consistency == Consistency.Serializable)",
                "if (request.Kind == RequestKind.Query && (request.IsForwarded || view.Core.Leader == self))")),
        new("read does not wait for apply",
            new Edit(Storage,
                "if (request.Index <= _appliedIndex) SendView(request); else _waitingViews.Enqueue(request, request.Index);",
                "SendView(request);")),
        new("read uses the applied index instead of the commit index",
            new Edit(Reads, "= (CommitIndex, _now, false);", "= (AppliedIndex, _now, false);")),
        new("command matched to its result by index, ignoring the term",
            new Edit(Pending,
                "!_byPosition.TryGetValue((index, term), out var request)",
                "_byPosition.FirstOrDefault(p => p.Key.Index == index).Value is not { } request")),
        new("replaced command reported as applied",
            new Edit(Requests,
                "tally.ProposalSeconds, context.Now)) Requeue(request);",
                "tally.ProposalSeconds, context.Now)) if (commands[^1].Result is { } result && _pending.Remove(request)) "
                + "request.ReplyTo.Answer(result);")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);
}
