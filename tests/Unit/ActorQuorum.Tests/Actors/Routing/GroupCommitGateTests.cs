using ActorQuorum.Actors.Routing;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Locks;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster;
using Google.Protobuf;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>Commands that arrive during a round share the next one, and puts share an entry.</summary>
[Trait("Kind", "gate")]
public sealed class GroupCommitGateTests
{
    private readonly NodeFixture _node = new();
    private long _index = 1;

    public GroupCommitGateTests()
    {
        _node.Pending.MemberCount = 100;
        _node.Node.Store.RaiseLevel(1, FeatureLevel.Current);
        _node.Apply(1);
    }

    [Fact]
    public void A_lone_put_leaves_at_once_and_later_commands_leave_in_order_when_it_is_applied()
    {
        Lead();
        Put("first");
        var first = _node.TakeProposals().ShouldHaveSingleItem();
        RecordedReply[] replies = [Put("a"), Put("b"), Ask(StringCommands.Delete("a")), Put("c")];
        _node.TakeProposals().ShouldBeEmpty();

        Apply(first);
        var next = _node.TakeProposals();
        Array.ForEach(next, Apply);

        next.Select(propose => GetKind(propose.Payload)).ShouldBe([CommandKind.PutBatch, CommandKind.DeleteRange, CommandKind.Put]);
        replies.Select(reply => reply.Result!.Revision).ShouldBe([3, 4, 5, 6]);
        _node.Pending.CommandCount.ShouldBe(0);
    }

    [Fact]
    public void Commands_do_not_wait_for_a_slow_round_or_for_the_round_after_it()
    {
        Lead();
        Put("first");
        var first = _node.TakeProposals().ShouldHaveSingleItem();
        Put("a");
        _node.Advance(GroupCommitGate.SlowTime);
        _node.TakeProposals().ShouldHaveSingleItem();

        Apply(first);
        Put("b");
        Put("c");

        _node.TakeProposals().Length.ShouldBe(2);
    }

    [Theory]
    [InlineData("release")]
    [InlineData("tick")]
    public void A_join_behind_a_holder_waits_for_the_next_command_or_a_tick(string next)
    {
        LeadWithKey("lock/7");
        HandOverLock(holdTime: TimeSpan.Zero);

        Join(isPatient: true);
        _node.TakeProposals().ShouldBeEmpty();
        if (next == "release") Ask(StringCommands.Delete("lock/7"));
        else _node.Advance(CommandBatcher.MaxJoinDelay);

        _node.TakeProposals().Select(propose => GetKind(propose.Payload))
            .ShouldBe(next == "release" ? [CommandKind.Txn, CommandKind.DeleteRange] : [CommandKind.Txn]);
    }

    [Theory]
    [InlineData("other/7", true)]
    [InlineData("lock/data", true)]
    [InlineData("lock/a/7", true)]
    [InlineData("lock/7", false)]
    public void A_join_leaves_at_once_if_the_lock_is_free_or_its_caller_has_little_time(string key, bool isPatient)
    {
        LeadWithKey(key);
        HandOverLock(holdTime: TimeSpan.Zero);

        Join(isPatient);

        _node.TakeProposals().ShouldHaveSingleItem();
    }

    [Fact]
    public void A_join_leaves_at_once_if_it_only_reads_the_queue_as_serializable()
    {
        LeadWithKey("lock/7");
        HandOverLock(holdTime: TimeSpan.Zero);
        var name = ByteString.CopyFromUtf8("lock");
        var join = LockWaiter.Join(name, LockWaiter.CreateKey(name, 7, "-1"), 7, ByteString.Empty, isPatient: false);
        join.Success[1].RequestRange.Serializable = true;

        Ask(Command.Encode(CommandKind.Txn, join));

        _node.TakeProposals().ShouldHaveSingleItem();
    }

    [Fact]
    public void The_time_that_a_join_waits_for_a_batch_in_flight_does_not_make_a_handover_slow()
    {
        LeadWithKey("lock/7");
        Put("first");
        var first = _node.TakeProposals().ShouldHaveSingleItem();
        Join(isPatient: true, "busy");
        _node.Advance(CommandBatcher.QuickHandover);
        Apply(first);
        Ask(StringCommands.Delete("busy/7-1"));
        while (_node.TakeProposals() is [_, ..] batch) Array.ForEach(batch, Apply);

        Join(isPatient: true);

        _node.TakeProposals().ShouldBeEmpty();
    }

    [Theory]
    [InlineData("slow")]
    [InlineData("long ago")]
    public void A_join_leaves_at_once_unless_the_previous_handover_was_quick_and_recent(string previous)
    {
        LeadWithKey("lock/7");
        HandOverLock(holdTime: TimeSpan.Zero);
        if (previous == "slow") HandOverLock(holdTime: CommandBatcher.QuickHandover);
        else _node.Advance(CommandBatcher.MaxJoinDelay);

        Join(isPatient: true);

        _node.TakeProposals().ShouldHaveSingleItem();
    }

    [Fact]
    public void Many_commands_overlap_a_round_but_only_once()
    {
        Lead();
        Put("first");
        var first = _node.TakeProposals().ShouldHaveSingleItem();

        PutMany();
        PutBatch.CountIn(_node.TakeProposals().ShouldHaveSingleItem().Payload).ShouldBe(CommandBatcher.OverlapCommands);
        PutMany();
        _node.TakeProposals().ShouldBeEmpty();

        Apply(first);
        _node.TakeProposals().ShouldHaveSingleItem();
        PutMany();
        _node.TakeProposals().ShouldHaveSingleItem();

        void PutMany()
        {
            for (var i = 0; i < CommandBatcher.OverlapCommands; i++) Put("a");
        }
    }

    [Fact]
    public void The_puts_of_a_split_batch_stay_before_a_later_command()
    {
        _node.Turn(NodeFixture.Other);
        _node.Context.LogWrite.Begin(_node.Context.Now);
        Put("a");
        Put("b");
        Ask(StringCommands.Delete("a"));
        _node.Peers.IsUp = false;
        _node.EndLogWrite();
        _node.Advance(TimeSpan.Zero);

        _node.Peers.IsUp = true;
        _node.Advance(TimeSpan.Zero);

        _node.Peers.Sent.OfType<RequestBatch>().ShouldHaveSingleItem().Forwards.Select(forward => GetKind(forward.Payload))
            .ShouldBe([CommandKind.Put, CommandKind.Put, CommandKind.DeleteRange]);
    }

    [Fact]
    public void A_leader_that_slows_writers_gives_turns_to_the_puts_of_a_batch_and_not_to_the_batch()
    {
        _node.Peers.Level = FeatureLevel.Current;
        _node.Follow(new Membership([new Voter(NodeFixture.Self, 1), new Voter(NodeFixture.Other, 1)]));
        Lead();
        _node.Tell(new FromPeer(NodeFixture.Other, new WriteRateLimits(1000, long.MaxValue)));
        Put("first");
        var first = _node.TakeProposals().ShouldHaveSingleItem();
        Put("a");
        Put("b");

        Apply(first);

        _node.Node.Metrics.ThrottledWrites.ShouldBe(2);
    }

    [Fact]
    public void A_follower_forwards_one_batch_when_its_write_ends()
    {
        var (batch, replies) = ForwardBatch();

        _node.Tell(new StateApplied(null, []) { OwnWrites = [new(0, _node.Node.Store.Apply(2, batch.Payload))] });

        batch.CompletesLocally.ShouldBeTrue();
        replies.Select(reply => reply.Result!.Revision).ShouldBe([2, 3]);
    }

    [Fact]
    public void A_batch_that_may_be_applied_is_repeated_as_it_is()
    {
        var (batch, _) = ForwardBatch();

        _node.Tell(new PeerLost(NodeFixture.Other));
        _node.Advance(TimeSpan.Zero);

        TakeForwards().ShouldHaveSingleItem().Payload.ShouldBe(batch.Payload);
    }

    [Theory]
    [InlineData(QuorumError.NoLeader)]
    [InlineData(QuorumError.NoSpace)]
    public void A_batch_without_effect_goes_on_as_the_puts_that_still_have_a_caller(QuorumError error)
    {
        var (batch, _) = ForwardBatch();
        _node.Tell(new RequestCancelled(((BatchReply)_node.Pending.Find(batch.RequestId)!.ReplyTo).Puts[0]));

        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(batch.RequestId, null, error, "")));
        _node.Advance(TimeSpan.Zero);

        TakeForwards().ShouldHaveSingleItem().Payload.Span.EndsWith(StringCommands.Put("b", "").Span).ShouldBeTrue();
        _node.Pending.CommandCount.ShouldBe(1);
    }

    [Fact]
    public void A_batch_is_forgotten_when_all_its_callers_have_given_up()
    {
        var (batch, _) = ForwardBatch();

        foreach (var put in ((BatchReply)_node.Pending.Find(batch.RequestId)!.ReplyTo).Puts.ToArray())
        {
            _node.Pending.Count.ShouldBe(1);
            _node.Tell(new RequestCancelled(put));
        }

        _node.Pending.Count.ShouldBe(0);
    }

    [Fact]
    public void A_lost_answer_of_a_batch_does_not_claim_that_a_put_took_effect()
    {
        var (batch, replies) = ForwardBatch();

        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(batch.RequestId, Rejection.ResponseNotKept.At(3), null, null)));

        replies.ShouldAllBe(reply => reply.Answers.Single() == nameof(QuorumError.OutcomeUnknown));
    }

    [Fact]
    public void A_stop_answers_the_commands_that_wait_for_a_round()
    {
        Lead();
        Put("first");
        var waiting = Put("a");

        _node.Tell(new StopNode(() => { }, ShutdownReason.Stop));

        waiting.Answers.ShouldBe([nameof(QuorumError.Stopped)]);
    }

    private static CommandKind GetKind(ReadOnlyMemory<byte> command) => (CommandKind)command.Span[1];

    private void Lead()
    {
        _node.Turn(NodeFixture.Self);
        _node.TakeProposals();
    }

    private void LeadWithKey(string key)
    {
        _node.Node.Store.Apply(++_index, LeaseRequests.Grant(7, 60));
        _node.Node.Store.Apply(++_index, StringCommands.Put(key, "", lease: 7));
        _node.Node.Store.Apply(++_index, StringCommands.Put("busy/7", "", lease: 7));
        _node.Apply(_index);
        Lead();
    }

    /// <summary>Joins the queue of another lock that is taken, and deletes that waiter's key after some time.</summary>
    private void HandOverLock(TimeSpan holdTime)
    {
        Join(isPatient: true, "busy");
        _node.Advance(holdTime);
        Ask(StringCommands.Delete("busy/7-1"));
        while (_node.TakeProposals() is [_, ..] batch) Array.ForEach(batch, Apply);
    }

    private void Join(bool isPatient, string lockName = "lock")
    {
        var name = ByteString.CopyFromUtf8(lockName);
        var join = LockWaiter.Join(name, LockWaiter.CreateKey(name, 7, "-1"), 7, ByteString.Empty, isPatient);
        Ask(Command.Encode(CommandKind.Txn, join));
    }

    private (Forward Batch, RecordedReply[] Replies) ForwardBatch()
    {
        _node.Turn(NodeFixture.Other);
        _node.Context.LogWrite.Begin(_node.Context.Now);
        RecordedReply[] replies = [Put("a"), Put("b")];
        TakeForwards().ShouldBeEmpty();
        _node.EndLogWrite();
        return (TakeForwards().ShouldHaveSingleItem(), replies);
    }

    private Forward[] TakeForwards() => [.. _node.Peers.Take().Select(sent => sent.Message).OfType<Forward>()];

    private RecordedReply Put(string key) => Ask(StringCommands.Put(key, ""));

    private RecordedReply Ask(ReadOnlyMemory<byte> command) => _node.Ask(RequestKind.Command, command, null).Reply;

    private void Apply(Propose propose) => _node.Tell(new StateApplied(
        null, [new(propose.RequestId, WaitOutcome.Applied, ++_index, _node.Node.Store.Apply(_index, propose.Payload))]));
}
