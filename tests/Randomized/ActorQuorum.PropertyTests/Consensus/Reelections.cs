using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;
using static ActorQuorum.Core.Tests.Harness.Changes;
using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// One member wins and loses several terms. It must decide nothing before its first commit, and no read or timer may outlive its term.
/// </summary>
internal sealed class Reelections
{
    private const int PromotionTime = 1000;

    private static readonly Voter s_other = CoreCluster.View(3)[1];

    private readonly Random _random;
    private readonly LoneCore _node;
    private long _request;

    private Reelections(Random random)
    {
        _random = random;
        var members = Joint(random.OneIn(3) ? [1, 2] : [], [1, 2, 3])
            .With([new(new(4), 0) { Session = 1, Timeout = TimeSpan.FromMilliseconds(PromotionTime) }]);
        _node = new(
            LoneCore.CreateOptions(random, 3), CoreCluster.Founded(3, 1, 1, 1) with { Snapshot = new(1, 1, members, CoreCluster.View(3)) });
    }

    private RaftCore Core => _node.Core;

    [PropertyTest("reelections", seeds: 2)]
    public static void A_leader_decides_nothing_before_its_first_commit_or_after_its_term(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 60; run++)
        {
            var test = new Reelections(random);
            for (var term = 0; term < 4; term++)
            {
                test.Campaign();
                test.AwaitFirstCommit();
                test.Lead();
                test.StepDown();
                test.Follow();
            }
        }
    }

    private Effects Receive(RaftMessage message) => _node.Turn(new Received(message));

    private HeartbeatReply CreateReply() => new(0, s_other.Id, Core.Self, Core.Term, s_other.Incarnation, 0, CanVote: true);

    private Effects Acknowledge(long index) =>
        Receive(new AppendEntriesReply(0, s_other.Id, Core.Self, Core.Term, s_other.Incarnation, true, index, 0, 0, true));

    private void Pass(int time)
    {
        for (var left = time; left > 0; left -= 50)
        {
            _node.Pass(50);
            Receive(CreateReply());
        }
    }

    private void Campaign()
    {
        var isSlow = Core.SlowDisk is not null;
        var start = _node.Now;
        while (Core.Role == Role.Follower && _node.Now - start < 7 * ElectionTime) _node.Pass(50);
        Check.That(
            isSlow ? _node.Now - start >= 3 * ElectionTime : _node.Now - start <= 2 * ElectionTime, "only a slow member waits", _node);
        var asked = Receive(_node.CreateVote(s_other)).Messages;
        Check.That(asked.Select(request => request.To.Value).SequenceEqual([2ul, 3ul]), "a candidate asks the other voters", _node);
        _node.Pass(_random.Pick(0, 200, 700)).ShouldBeEmpty();
        _node.Sync();
        _node.CheckFullTimeout();
        var change = Receive(_node.CreateVote(s_other)).RoleChanges.Single();
        Check.Equal(Role.Leader, change.To);
        Check.SameItems([Core.Self, s_other.Id], change.Votes);
        _node.Sync();
    }

    private void AwaitFirstCommit()
    {
        var (last, committed) = (Core.Log.LastIndex, Core.CommitIndex);
        _node.Turn(new Unreachable(s_other.Id));
        Check.Equal(last, Core.Followers[0].NextIndex, "a follower that has not answered yet does not get the whole log");
        Acknowledge(last - 1);
        Pass(_random.Pick(0, 50, 400));
        Receive(new Introduction(0, new(3), Core.Self, Core.Term, 9999, FoundingPhase.Gathering, []));
        Check.Equal(MembershipRejection.NotReady, _node.Turn(new ChangeMembers(0, Learn(5))).ChangesRefused.Single().Refusal, _node);
        _node.Turn(new Read(++_request) { Witness = new(s_other.Id, s_other.Incarnation, Core.Term) }).Reads.ShouldBeEmpty();
        Check.Equal((last, committed, true), (Core.Log.LastIndex, Core.CommitIndex, Core.AcceptsProposals), _node);
        var round = Acknowledge(last).Messages.OfType<Heartbeat>().Max(beat => beat.Round);
        var ready = Receive(CreateReply() with { Round = round }).Reads.Single();
        Check.Equal((last, _request), (ready.Index, ready.RequestIds.Single()), _node);
        _node.Sync();
        Acknowledge(Core.Log.LastIndex);
    }

    private void Lead()
    {
        var wasPending = Core.Membership.Members[^1].IsPending;
        Pass(_random.Pick(0, PromotionTime - 50));
        Check.Equal(Core.Membership.Members[^1].IsPending, wasPending, "each term gives a promotion its whole time");
        if (!_random.OneIn(3)) return;

        // The two others commit an entry long before this member has stored it.
        var index = _node.Turn(new Propose(0, new byte[1])).Accepted.Single().Index;
        Acknowledge(index);
        Receive(new AppendEntriesReply(0, new(3), Core.Self, Core.Term, CoreCluster.GetIncarnation(3), true, index, 0, 0, true));
        Pass(2950);
        _node.Now += 50;
        _node.Sync();
        Core.SlowDisk.ShouldNotBeNull();
        Pass(50);
    }

    private void StepDown()
    {
        var reads = _random.Few(3, () => ++_request);
        foreach (var id in reads) _node.Turn(new Read(id));
        var reply = _random.Pick<RaftMessage>(CreateReply(), _node.CreateVote(s_other)) with { Term = Core.Term + 1 };
        Check.SameItems(reads, Receive(reply).Refused.Select(refused => refused.RequestId).Order(), _node);
        Check.Equal(Role.Follower, Core.Role);
        Check.That(!Core.AreAllVotersHealthy(_node.Time), _node);
        _node.CheckFullTimeout();
        Check.Equal(MembershipRejection.NotLeader, _node.Turn(new ChangeMembers(0, Learn(5))).ChangesRefused.Single().Refusal, _node);
        _node.Sync();
    }

    /// <summary>An acknowledgement is dropped if the same turn brings a later term.</summary>
    private void Follow()
    {
        var last = Core.Log.LastIndex;
        _node.Step(new Received(new AppendEntries(0, s_other.Id, Core.Self, Core.Term, 1, last, Core.Log.LastTerm, [], last)));
        var isOvertaken = _random.OneIn(2);
        if (isOvertaken)
            Core.Step(_node.Time, new Received(_node.CreateVote(new(new(_random.Pick(3ul, 9ul)), 1)) with { Term = Core.Term + 1 }));
        var effects = _node.EndTurn();
        Check.That(isOvertaken ? effects.Messages.Count == 0 : effects is { Messages.Count: 1, Persist: null }, _node);
        var reply = (HeartbeatReply)Receive(new Heartbeat(0, s_other.Id, Core.Self, Core.Term, 1, 0, 1)).Messages.Single();
        Check.Equal(Core.SlowDisk is null ? null : false, reply.Candidacy?.IsFit, _node);
        _node.Sync();
    }
}
