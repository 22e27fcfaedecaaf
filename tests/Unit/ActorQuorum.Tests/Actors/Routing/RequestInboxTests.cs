using ActorQuorum.Actors.Shared;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;

namespace ActorQuorum.Tests.Actors.Routing;

public sealed class RequestInboxTests
{
    [Fact]
    public void A_request_that_is_still_queued_at_a_stop_is_known_to_have_had_no_effect()
    {
        var (node, inbox, reply) = (new NodeFixture(), new RequestInbox(), new RecordedReply());
        node.Tell(inbox);
        inbox.Add(new(RequestKind.Command, Consistency.Linearizable, NodeFixture.Put(10), TimeSpan.FromSeconds(7), reply));
        node.Tell(new StopNode(() => { }, ShutdownReason.Stop));
        reply.Answers.ShouldBe(["Stopped"]);
    }

    [Fact]
    public void Requests_reach_the_core_in_order_and_in_turns_unless_they_were_cancelled()
    {
        var (node, inbox) = (new NodeFixture(), new RequestInbox());
        node.Turn(NodeFixture.Self);
        Request[] requests = [.. Enumerable.Range(0, 20).Select(_ =>
            new Request(RequestKind.Command, Consistency.Linearizable, NodeFixture.Put(10), TimeSpan.FromSeconds(7), new RecordedReply()))];

        requests.Count(inbox.Add).ShouldBe(1);
        node.Tell(new RequestCancelled(requests[^1]));
        node.Tell(inbox);
        node.Advance(GroupCommitGate.SlowTime);

        // The later turns share the second round.
        node.Election.Select(work => ((ElectionWork)work).Messages.Length).ShouldBe([8, 11]);
        node.TakeProposalIds().ShouldBe(requests[..^1].Select(request => request.Id));
        inbox.Add(requests[0]).ShouldBeTrue("an emptied inbox must be sent again");
    }
}
