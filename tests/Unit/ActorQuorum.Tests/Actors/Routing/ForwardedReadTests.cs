using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.Actors.Routing;

public sealed class ForwardedReadTests
{
    private readonly NodeFixture _node = new();

    [Theory]
    [InlineData(true, 4)]
    [InlineData(false, 0)]
    public void Only_a_witness_states_its_newest_term(bool canWitness, long statedTerm)
    {
        _node.Turn(NodeFixture.Other);
        _node.Node.ElectionStatus.Core = _node.Node.View.Core with { Term = 4, CanWitness = canWitness };
        _node.Ask(RequestKind.Query);
        _node.Peers.Sent.OfType<Forward>().Single().Term.ShouldBe(statedTerm);
    }
}
