using ActorQuorum.Core.Tests.Voting.Harness;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>The cost of an idle node.</summary>
public sealed class CostRowTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    [Trait("Row", "QC-13")]
    public void An_idle_node_sends_one_message_per_peer_per_heartbeat()
    {
        _cluster.StartMany(4);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 4), 5, "four agree");
        _cluster.RunFor(1);
        var before = _cluster.Running.Sum(node => node.Core.LastSentSequence);
        _cluster.RunFor(10);
        (_cluster.Running.Sum(node => node.Core.LastSentSequence) - before).ShouldBeInRange(540, 690);
    }
}
