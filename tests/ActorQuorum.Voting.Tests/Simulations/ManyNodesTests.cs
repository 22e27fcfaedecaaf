using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Voting.Tests.Simulations;

[Trait("Row", "QC-13")]
public sealed class ManyNodesTests
{
    private const int BeatsPerSecond = 5;

    [Fact]
    public void With_100_nodes_each_node_sends_every_peer_one_message_per_heartbeat()
    {
        var cluster = StartCluster(100);
        var rate = MeasureRatePerNode(cluster, 1);

        // Each node sends one beat to each of its 99 peers every 200 ms. A reply to the master takes the place of a regular beat.
        rate.ShouldBeLessThan(1.1 * BeatsPerSecond * 99);
        rate.ShouldBeGreaterThan(0.8 * BeatsPerSecond * 99);
    }

    [Fact]
    public void The_number_of_messages_per_node_is_proportional_to_the_number_of_nodes()
    {
        var (ten, forty) = (MeasureRatePerNode(StartCluster(10), 5), MeasureRatePerNode(StartCluster(40), 5));
        (forty / ten).ShouldBeLessThan(40.0 / 10 * 1.1);
    }

    private static VotingCluster StartCluster(int nodes)
    {
        var cluster = new VotingCluster(seed: 3);
        for (var i = 0; i < nodes; i++) cluster.Start($"n{i:00}");
        for (var attempt = 0; attempt < 40 && !cluster.IsAgreed(); attempt++) cluster.RunFor(0.25);
        return cluster;
    }

    private static double MeasureRatePerNode(VotingCluster cluster, int seconds)
    {
        var before = cluster.Network.SentBy.Values.Sum();
        cluster.RunFor(seconds);
        cluster.IsAgreed().ShouldBeTrue(cluster.Describe());
        return (cluster.Network.SentBy.Values.Sum() - before) / (double)cluster.Running.Count() / seconds;
    }
}
