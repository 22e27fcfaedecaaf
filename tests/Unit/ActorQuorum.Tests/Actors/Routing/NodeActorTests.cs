using ActorQuorum.Actors.Shared;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Actors.Routing;

[Trait("Kind", "gate")]
public sealed class NodeActorTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);
    private static readonly MemberId s_third = new(3);
    private readonly NodeFixture _node = new();

    [Fact]
    public void A_request_waits_for_a_leader_and_is_proposed_once()
    {
        var (request, reply) = _node.Ask();
        _node.TakeProposalIds().ShouldBeEmpty();
        _node.Turn(NodeFixture.Self);
        _node.TakeProposalIds().ShouldBe([request.Id]);
        _node.Advance(Tick);
        _node.TakeProposalIds().ShouldBeEmpty();
        reply.Answers.ShouldBeEmpty();
    }

    [Fact]
    public void The_limit_of_pending_requests_grows_with_the_cluster()
    {
        _node.Follow(new Membership([new Voter(NodeFixture.Self, 1), new Voter(NodeFixture.Other, 1)]));
        _node.Pending.MaxRequests.ShouldBe(2 * NodeFixture.MaxPending);
    }

    [Fact]
    public void Abandoned_requests_leave_nothing_behind()
    {
        for (var i = 0; i < 100; i++) _node.Tell(new RequestCancelled(_node.Ask().Request));
        var (_, overdue) = _node.Ask(Tick);
        _node.Advance(Tick);
        overdue.Answers.ShouldBe([nameof(QuorumError.NoLeader)]);
        _node.Pending.Count.ShouldBe(0);
        _node.Pending.WaitingCount.ShouldBe(0);
        _node.Pending.IsFull.ShouldBeFalse();
        _node.Turn(NodeFixture.Self);
        _node.TakeProposalIds().ShouldBeEmpty();
    }

    [Theory]
    [InlineData(2, 0, false)]
    [InlineData(3, 0, true)]
    [InlineData(3, 1, false)]
    [InlineData(3, 0, false, FeatureLevel.Current - 1)]
    public void A_hash_request_is_refused_if_the_revision_is_compacted_or_the_auth_version_or_level_differs(
        long revision, int usersAhead, bool isHashed, int level = FeatureLevel.Current)
    {
        var store = _node.Node.Store;
        for (var i = 0; i < 3; i++) store.Apply(1, StringCommands.Put("key", $"{i}"));
        store.Apply(1, Command.Encode(CommandKind.Compact, new ActorQuorum.Etcd.CompactionRequest { Revision = 3 }));
        _node.Turn(NodeFixture.Other);
        _node.Peers.Take();

        var users = store.View.Auth.Version + usersAhead;
        _node.Tell(new FromPeer(NodeFixture.Other, new DigestRequest(7, Index: 1, revision, Compacted: 3, users) { Level = level }));
        _node.Apply(1);

        _node.Peers.Sent.ShouldBe(isHashed ? [] : [new DigestReply(7, null)]);
    }

    [Fact]
    [Trait("Row", "CO-6")]
    public void Waiting_requests_fail_when_the_member_is_detached()
    {
        var (_, reply) = _node.Ask();
        _node.Follow(new Membership([new Voter(NodeFixture.Other, 1)]));
        reply.Answers.ShouldBe([nameof(QuorumError.NotAMember)]);
        _node.Pending.Count.ShouldBe(0);
    }

    /// <summary>
    /// The latest committed configuration does not contain this node, and the configuration that adds it back is not committed yet.
    /// </summary>
    [Fact]
    [Trait("Row", "CO-2")]
    public void A_membership_change_is_retried_on_the_next_tick_if_the_leader_is_not_ready()
    {
        _node.Follow(new Membership([new Voter(NodeFixture.Other, 1)]));
        _node.Turn(NodeFixture.Self);
        var (request, reply) = _node.Change(new DetachMembers([NodeFixture.Other]));
        _node.TakeChanges().ShouldBe([request.Id]);
        _node.RefuseChange(new(request.Id, MembershipRejection.NotReady, "the leader was just elected"));
        _node.TakeChanges().ShouldBeEmpty();
        _node.Advance(Tick);
        _node.TakeChanges().ShouldBe([request.Id]);
        reply.Answers.ShouldBeEmpty();
    }

    [Fact]
    public void A_command_refused_during_a_hand_over_is_retried_on_the_next_tick()
    {
        _node.Turn(NodeFixture.Self);
        var (request, reply) = _node.Ask();
        _node.TakeProposalIds().ShouldBe([request.Id]);
        _node.Turn(NodeFixture.Self, refused: [new(request.Id)]);
        _node.TakeProposalIds().ShouldBeEmpty();
        _node.Advance(Tick);
        _node.TakeProposalIds().ShouldBe([request.Id]);
        reply.Answers.ShouldBeEmpty();
    }

    [Fact]
    public void A_command_refused_by_a_former_leader_is_forwarded_to_the_next_one()
    {
        _node.Turn(NodeFixture.Self);
        var (request, reply) = _node.Ask();
        _node.Turn(NodeFixture.Other);
        _node.Turn(NodeFixture.Other, refused: [new(request.Id)]);
        _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<Forward>().RequestId.ShouldBe(request.Id);
        reply.Answers.ShouldBeEmpty();
    }

    [Fact]
    public void A_late_answer_to_a_request_from_before_a_restart_is_ignored()
    {
        _node.Turn(NodeFixture.Other);
        var (oldRequest, _) = _node.Ask();
        var restarted = new NodeFixture(seed: 0x5EED);
        restarted.Turn(NodeFixture.Other);
        var (request, reply) = restarted.Ask();

        restarted.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(oldRequest.Id, null, QuorumError.Refused, "old")));
        restarted.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(request.Id, null, QuorumError.Refused, "new")));

        reply.Message.ShouldBe("new");
    }

    [Fact]
    public void A_command_refused_by_an_overloaded_leader_fails_immediately()
    {
        _node.Turn(NodeFixture.Self);
        var (request, reply) = _node.Ask();
        _node.Turn(NodeFixture.Self, refused: [new(request.Id, IsOverloaded: true)]);
        reply.Answers.ShouldBe([nameof(QuorumError.Overloaded)]);
    }

    [Fact]
    public void A_followers_query_is_answered_from_its_own_state_at_the_leaders_read_index()
    {
        _node.Turn(NodeFixture.Other);
        var (request, reply) = _node.Ask(RequestKind.Query);
        var forward = _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<Forward>();
        forward.Payload.IsEmpty.ShouldBeTrue("the leader does not need the query");
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(request.Id, null, null, null, ReadIndex: 7)));
        _node.AwaitedIndexes.ShouldBe([7]);
        reply.Answers.ShouldBeEmpty();
        _node.Apply(7);
        reply.Answers.ShouldBe(["shown"]);
    }

    [Fact]
    public void A_read_whose_index_is_applied_does_not_ask_the_storage_actor()
    {
        _node.Turn(NodeFixture.Self);
        _node.Apply(9);
        var (request, reply) = _node.Ask(RequestKind.Query);
        _node.Turn(NodeFixture.Self, reads: [new(9, [request.Id])]);
        reply.Answers.ShouldBe(["shown"]);
        _node.Storage.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(7, false)]
    [InlineData(0, true)]
    public void A_follower_answers_a_write_once_it_has_applied_it_unless_the_leader_names_no_index(long index, bool isAtOnce)
    {
        var reply = ForwardWrite(index, resultBytes: 0);
        reply.Answers.Count.ShouldBe(isAtOnce ? 1 : 0);
        _node.Tell(new PeerLost(NodeFixture.Other));
        _node.Apply(7);
        reply.Answers.ShouldBe(["answered"]);
    }

    [Fact]
    public void A_follower_that_does_not_catch_up_says_that_the_write_was_applied_and_frees_its_result()
    {
        var reply = ForwardWrite(index: 7, resultBytes: 600_000);
        _node.Node.Memory.TryReserve(600_000).ShouldBeFalse("the waiting result is charged to the budget");
        _node.Advance(TimeSpan.FromSeconds(7));
        reply.Answers.ShouldBe([nameof(QuorumError.OutcomeUnknown)]);
        reply.Message!.ShouldStartWith("the leader has applied the command, but n1 has not caught up");
        _node.Node.Memory.TryReserve(600_000).ShouldBeTrue();
    }

    [Fact]
    public void A_follower_that_stops_says_that_the_write_was_applied()
    {
        var reply = ForwardWrite(index: 7, resultBytes: 0);
        _node.Tell(new StopNode(() => { }, ShutdownReason.Stop));
        reply.Message!.ShouldStartWith("the leader has applied the command");
    }

    [Fact]
    public void Each_request_times_out_at_its_own_deadline()
    {
        var (late, early) = (_node.Ask(3 * Tick).Reply, _node.Ask(Tick).Reply);
        _node.Advance(Tick);
        (early.Answers.Count, late.Answers.Count).ShouldBe((1, 0));
        _node.Advance(2 * Tick);
        late.Answers.ShouldBe([nameof(QuorumError.NoLeader)]);
    }

    [Fact]
    public void The_queries_of_one_turn_share_one_request_to_the_leader()
    {
        _node.Turn(NodeFixture.Other);
        var (first, second) = _node.AskTwoQueries();
        var forward = _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<Forward>();
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(forward.RequestId, null, null, null, ReadIndex: 7)));
        _node.Apply(7);
        first.Answers.ShouldBe(["shown"]);
        second.Answers.ShouldBe(["shown"]);
        _node.Node.Metrics.LinearizableReads.ShouldBe(2);
    }

    [Fact]
    public void Queries_fail_when_the_node_stops_in_the_same_turn()
    {
        var (first, second) = _node.AskTwoQueries(new StopNode(() => { }, ShutdownReason.Stop));
        first.Answers.ShouldBe([nameof(QuorumError.Stopped)]);
        second.Answers.ShouldBe([nameof(QuorumError.Stopped)]);
    }

    [Fact]
    public void A_leader_answers_a_forwarded_query_with_only_the_read_index()
    {
        _node.Turn(NodeFixture.Self);
        _node.Tell(new FromPeer(NodeFixture.Other, new Forward(3, RequestKind.Query, default, TimeSpan.FromSeconds(7))));
        var id = _node.TakeReadIds().ShouldHaveSingleItem();
        _node.Turn(NodeFixture.Self, reads: [new(9, [id])]);
        _node.Peers.Sent.ShouldHaveSingleItem().ShouldBe(new ForwardReply(3, null, null, null, ReadIndex: 9));
        _node.Storage.ShouldBeEmpty();
        _node.Pending.Count.ShouldBe(0);
    }

    [Fact]
    public void A_membership_change_has_an_unknown_outcome_when_its_leader_is_lost()
    {
        _node.Turn(NodeFixture.Other);
        var (request, reply) = _node.Ask(RequestKind.Change);
        _node.Tell(new PeerLost(NodeFixture.Other));
        _node.Tell(new PeerLost(NodeFixture.Other));
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(request.Id, new(0, null, 1, default), null, null)));
        _node.Advance(TimeSpan.FromSeconds(8));
        _node.Tell(new RequestCancelled(request));
        reply.Answers.ShouldBe([nameof(QuorumError.OutcomeUnknown)]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_request_refused_by_a_stopping_leader_is_forwarded_to_the_next_one(bool isQuery)
    {
        _node.Turn(NodeFixture.Other);
        var (request, reply) = _node.Ask(isQuery ? RequestKind.Query : RequestKind.Command);
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(request.Id, null, QuorumError.Stopped, "the node is stopping")));
        reply.Answers.ShouldBeEmpty();
        _node.Peers.Take();
        _node.Turn(s_third);
        _node.Peers.Take().ShouldHaveSingleItem().ShouldSatisfyAllConditions(
            sent => sent.To.ShouldBe(s_third), sent => sent.Message.ShouldBeOfType<Forward>().RequestId.ShouldBe(request.Id));
    }

    /// <summary>A membership change has no sequence number and may have reached the former leader's log, so it is not retried.</summary>
    [Fact]
    public void A_forwarded_query_is_retried_on_a_new_leader_but_a_membership_change_is_not()
    {
        _node.Turn(NodeFixture.Other);
        var (query, answer) = _node.Ask(RequestKind.Query);
        _node.Ask(RequestKind.Change);
        _node.Turn(default);
        _node.Turn(NodeFixture.Other);
        _node.Peers.Take().Length.ShouldBe(2, "the leader is the same");
        _node.Turn(s_third);
        var (to, message) = _node.Peers.Take().ShouldHaveSingleItem();
        to.ShouldBe(s_third);
        message.ShouldBeOfType<Forward>().RequestId.ShouldBe(query.Id);
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(query.Id, null, null, null, ReadIndex: 7)));
        _node.Storage.ShouldBeEmpty("the former leader's reply is ignored");
        answer.Answers.ShouldBeEmpty();
    }

    [Fact]
    public void The_storage_actor_resumes_after_the_previous_answers_are_sent()
    {
        _node.Tell(new StateApplied(null, [], IsPaused: true));
        _node.Storage.ShouldBe([ApplyMore.Instance]);
    }

    /// <summary>The transport already tracks the sender as an unknown peer.</summary>
    [Fact]
    public void An_unknown_peer_is_not_registered_as_a_member()
    {
        _node.Tell(new UnknownPeerConnected(s_third, new("n3", "n3:1")));
        _node.Peers.Known.ShouldBeEmpty();
    }

    [Fact]
    public void A_command_whose_entry_was_replaced_is_proposed_again()
    {
        _node.Turn(NodeFixture.Self);
        var (request, reply) = _node.Ask();
        _node.TakeProposalIds();
        _node.Tell(new StateApplied(null, [new(request.Id, WaitOutcome.Replaced, 5)]));
        _node.TakeProposalIds().ShouldBe([request.Id]);
        reply.Answers.ShouldBeEmpty();
    }

    [Fact]
    public void An_applied_command_is_answered_once()
    {
        _node.Turn(NodeFixture.Self);
        var (request, reply) = _node.Ask();
        _node.Tell(new StateApplied(null, [new(request.Id, WaitOutcome.Applied, 5, new(0, null, 1, default))]));
        _node.Tell(new StopNode(() => { }, ShutdownReason.Stop));
        reply.Answers.ShouldBe(["answered"]);
        _node.Pending.Count.ShouldBe(0);
    }

    [Theory]
    [InlineData(NodeFixture.MaxPending, 2)]
    [InlineData(1, NodeFixture.MaxPendingBytes)]
    public void Too_many_forwarded_requests_are_refused(long requests, long bytesEach)
    {
        _node.Turn(NodeFixture.Self);
        for (var i = 1; i <= requests + 1; i++)
        {
            _node.Tell(
                new FromPeer(NodeFixture.Other, new Forward(i, RequestKind.Command, NodeFixture.Put(bytesEach), TimeSpan.FromSeconds(7))));
            _node.Advance(GroupCommitGate.SlowTime);
        }

        var refused = _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<ForwardReply>();
        refused.RequestId.ShouldBe(requests + 1);
        refused.Error.ShouldBe(QuorumError.Overloaded);
    }

    [Theory]
    [InlineData("stop", QuorumError.Stopped)]
    [InlineData("solo", QuorumError.NoLeader)]
    [InlineData("reset", QuorumError.NoLeader)]
    public void A_stopping_node_reports_which_requests_had_no_effect(string reasonName, QuorumError error)
    {
        var (_, waiting) = _node.Ask();
        _node.Turn(NodeFixture.Other);
        var (_, forwarded) = _node.Ask();
        _node.Peers.IsUp = false;
        _node.Turn(default);
        var (_, leaderless) = _node.Ask();
        var isStopped = false;
        var reason = reasonName switch { "stop" => ShutdownReason.Stop, "solo" => ShutdownReason.Solo, _ => ShutdownReason.Reset };
        _node.Tell(new StopNode(() => isStopped = true, reason));
        isStopped.ShouldBeTrue();
        waiting.Answers.ShouldBe([nameof(QuorumError.OutcomeUnknown)]);
        forwarded.Answers.ShouldBe([nameof(QuorumError.OutcomeUnknown)]);
        leaderless.Answers.ShouldBe([error.ToString()]);
        _node.Ask().Reply.Answers.ShouldBe([error.ToString()]);
    }

    private RecordedReply ForwardWrite(long index, int resultBytes)
    {
        _node.Turn(NodeFixture.Other);
        var (request, reply) = _node.Ask();
        var result = new CommandResult(0, null, 2, new byte[resultBytes]);
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(request.Id, result, null, null) { AppliedIndex = index }));
        return reply;
    }
}
