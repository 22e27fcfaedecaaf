using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Cluster;

public sealed class PartitionTests
{
    [Fact]
    public void An_isolated_leader_is_replaced_and_rejoins_as_a_follower()
    {
        var cluster = new SimulatedCluster(3, seed: 1);
        var former = cluster.RunUntilLeader();

        cluster.Isolate(former);
        cluster.RunUntil(() => cluster.Leader is { } leader && leader != former, "the others elect a leader");
        cluster.RunUntil(() => former.Role != Role.Leader, "the former leader steps down");

        cluster.Heal();
        cluster.RunUntilConverged();
        cluster.Leader.ShouldNotBe(former);
    }
}
