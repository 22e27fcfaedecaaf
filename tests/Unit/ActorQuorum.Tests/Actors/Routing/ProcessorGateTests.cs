using ActorQuorum.BackgroundTasks;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>The NodeActor checks that all reachable members have the processor of a command.</summary>
[Trait("Row", "CO-2")]
public sealed class ProcessorGateTests
{
    private readonly NodeFixture _node = new("known");

    [Fact]
    public void A_command_enters_the_log_when_the_other_member_has_the_processor()
    {
        _node.Turn(NodeFixture.Self);
        var (request, reply) = _node.Enqueue("known");
        _node.TakeProposalIds().ShouldBeEmpty();
        Answer("known");
        _node.TakeProposalIds().ShouldBe([request.Id]);
        reply.Answers.ShouldBeEmpty();
    }

    [Fact]
    public void A_command_that_waited_for_a_leader_is_checked_too()
    {
        var (_, reply) = _node.Enqueue("known");
        _node.Turn(NodeFixture.Self);
        _node.TakeProposalIds().ShouldBeEmpty();
        Answer("another");
        _node.TakeProposalIds().ShouldBeEmpty();
        reply.Answers.ShouldBe([nameof(QuorumError.UnknownProcessor)]);
        reply.Message.ShouldBe("n2 runs a build without processor 'known': roll the build out there first");
    }

    [Fact]
    public void A_follower_forwards_commands_without_a_check()
    {
        _node.Turn(NodeFixture.Other);
        var (request, reply) = _node.Enqueue("of-another-build");
        _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<Forward>().RequestId.ShouldBe(request.Id);
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(request.Id, null, QuorumError.UnknownProcessor, "the leader's words")));
        (reply.Answers.ShouldHaveSingleItem(), reply.Message).ShouldBe((nameof(QuorumError.UnknownProcessor), "the leader's words"));
    }

    [Fact]
    public void Clients_of_all_members_get_the_same_refusal()
    {
        _node.Turn(NodeFixture.Self);
        var (_, reply) = _node.Enqueue("of-another-build");
        _node.Peers.Take();
        _node.Tell(new FromPeer(
            NodeFixture.Other,
            new Forward(3, RequestKind.Command, ProcessFields.Encode("of-another-build", default), TimeSpan.FromSeconds(7))));
        _node.Peers.Sent.ShouldHaveSingleItem().ShouldBe(new ForwardReply(3, null, QuorumError.UnknownProcessor, reply.Message));
    }

    [Fact]
    public void A_waiting_command_does_not_block_others()
    {
        _node.Turn(NodeFixture.Self);
        _node.Enqueue("known");
        var (put, _) = _node.Ask();
        _node.TakeProposalIds().ShouldBe([put.Id]);
    }

    [Fact]
    public void A_command_that_timed_out_reports_the_members_it_waited_for()
    {
        _node.Turn(NodeFixture.Self);
        var (_, reply) = _node.Enqueue("known", NodeFixture.SilenceTimeout / 2);
        _node.Advance(NodeFixture.SilenceTimeout / 2);
        reply.Answers.ShouldBe([nameof(QuorumError.UnknownProcessor)]);
        reply.Message!.ShouldStartWith("n2 did not report whether it has processor 'known'");
        _node.Pending.Count.ShouldBe(0);
    }

    [Fact]
    public void A_waiting_command_is_proposed_once_a_silent_member_times_out()
    {
        _node.Turn(NodeFixture.Self);
        var (request, _) = _node.Enqueue("known");
        _node.Advance(NodeFixture.SilenceTimeout);
        _node.TakeProposalIds().ShouldBe([request.Id]);
    }

    [Fact]
    public void A_reconnected_member_is_asked_again()
    {
        _node.Turn(NodeFixture.Self);
        Answer("known");
        _node.Tell(new PeerLost(NodeFixture.Other));
        _node.Enqueue("known");
        _node.TakeProposalIds().ShouldBeEmpty();

        _node.Advance(NodeFixture.SilenceTimeout);
        _node.TakeProposalIds().ShouldHaveSingleItem();
        _node.Peers.Take();
        _node.Tell(new MemberResponded(NodeFixture.Other));
        _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<ProcessorsRequest>();
    }

    [Fact]
    public void A_follower_does_not_request_processor_lists()
    {
        _node.Turn(NodeFixture.Other);
        _node.Tell(new MemberResponded(NodeFixture.Other));
        _node.Tell(new PeerLost(NodeFixture.Other));
        _node.Peers.Sent.ShouldBeEmpty();
    }

    [Fact]
    public void A_member_answers_with_its_processors()
    {
        _node.Tell(new FromPeer(NodeFixture.Other, new ProcessorsRequest(9)));
        var reply = _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<ProcessorsReply>();
        (reply.Number, reply.Names.ShouldHaveSingleItem()).ShouldBe((9, "known"));
    }

    private void Answer(params string[] names)
    {
        var request = _node.Peers.Sent.OfType<ProcessorsRequest>().Last();
        _node.Tell(new FromPeer(NodeFixture.Other, new ProcessorsReply(request.Number, [.. names])));
    }
}
