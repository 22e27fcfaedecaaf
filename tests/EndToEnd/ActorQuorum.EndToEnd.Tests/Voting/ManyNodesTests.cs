using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.EndToEnd.Tests.Voting;

/// <summary>These nodes are simulated. A hundred of them take too long for the default suite.</summary>
[Trait("Row", "QC-13")]
public sealed class ManyNodesTests
{
    private const int BeatsPerSecond = 5;

    [Theory]
    [InlineData(10)]
    [InlineData(100)]
    [Trait("Length", "long")]
    public void Each_node_sends_every_peer_one_message_per_heartbeat(int nodes)
    {
        var cluster = new VotingCluster(seed: 2);
        for (var i = 0; i < nodes; i++) cluster.Start($"n{i:00}");
        for (var step = 0; step < 40 && !cluster.IsAgreed(); step++) cluster.Simulation.RunFor(TimeSpan.FromSeconds(0.25));
        var before = cluster.Network.SentBy.Values.Sum();

        cluster.Simulation.RunFor(TimeSpan.FromSeconds(1));

        // A reply to the master takes the place of a regular beat.
        cluster.IsAgreed().ShouldBeTrue(cluster.Describe());
        ((cluster.Network.SentBy.Values.Sum() - before) / (double)(BeatsPerSecond * nodes * (nodes - 1))).ShouldBeInRange(0.8, 1.1);
    }
}
