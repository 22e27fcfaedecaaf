using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>A follower answers a forwarded write when it has applied the entry.</summary>
[Trait("Kind", "gate")]
public sealed class OwnAnswerTests
{
    private readonly NodeFixture _node = new();

    public OwnAnswerTests()
    {
        _node.Node.Store.RaiseLevel(1, FeatureLevel.Current);
        _node.Apply(1);
    }

    [Fact]
    public void A_follower_answers_once_from_its_own_result()
    {
        _node.Turn(NodeFixture.Other);
        var (first, second, result) = (_node.Ask(), _node.Ask(), new CommandResult(0, null, 5, default));

        _node.Tell(new StateApplied(null, []) { OwnWrites = [new(1, result)] });
        second.Reply.Result.ShouldBe(result);
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(second.Request.Id, result, null, null)));

        (first.Reply.Answers.Count, second.Reply.Answers.Count).ShouldBe((0, 1));
    }

    [Fact]
    public void After_a_snapshot_the_follower_asks_the_leader_for_the_result()
    {
        _node.Turn(NodeFixture.Other);
        _node.Ask();
        _node.Tell(new StateApplied(null, []) { HasSkippedEntries = true });

        var sent = _node.Peers.Sent.OfType<Forward>().ToList();
        sent.Select(forward => forward.CompletesLocally).ShouldBe([true, false]);
        sent[1].Payload.ShouldBe(sent[0].Payload);
    }

    [Theory]
    [InlineData(true, null, 0, 0)]
    [InlineData(false, null, 0, 1)]
    [InlineData(true, null, 1, 1)]
    [InlineData(true, "refused", 0, 1)]
    public void The_leader_omits_only_an_empty_success_that_the_follower_expects(bool answersItself, string? error, int size, int replies)
    {
        _node.Turn(NodeFixture.Self);
        var forward = new Forward(
            1, RequestKind.Command, NodeFixture.Put(10), TimeSpan.FromSeconds(7)) { CompletesLocally = answersItself };
        _node.Tell(new FromPeer(NodeFixture.Other, forward));

        var result = new CommandResult(error is null ? 0 : 3, error, 5, new byte[size]);
        _node.Tell(new StateApplied(null, [new(_node.TakeProposalIds().Single(), WaitOutcome.Applied, 2, result)]));

        _node.Peers.Sent.OfType<ForwardReply>().Count().ShouldBe(replies);
    }
}
