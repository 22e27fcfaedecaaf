using ActorQuorum.Actors.Election;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Actors.Election;

public sealed class LeaderFitnessTests
{
    [Fact]
    public void A_node_is_unfit_while_it_has_not_applied_what_was_committed_a_timeout_ago()
    {
        var node = TestReplica.Create(new RecordedPeers());
        var (fitness, timeout) =
            (new LeaderEligibility(node.View, node.Options.Election, node.Health, node.Disk), node.Options.Election.Timeout);
        fitness.Check(commitIndex: 100, appliedIndex: 0, TimeSpan.Zero).ShouldBeTrue();
        fitness.Check(commitIndex: 200, appliedIndex: 99, timeout).ShouldBeFalse();
        fitness.Check(commitIndex: 300, appliedIndex: 200, timeout * 2).ShouldBeTrue();
    }
}
