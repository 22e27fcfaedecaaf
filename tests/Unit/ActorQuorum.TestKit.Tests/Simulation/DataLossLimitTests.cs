using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class DataLossLimitTests
{
    [Theory]
    [InlineData(1, 0, false, false)]
    [InlineData(2, 0, true, false)]
    [InlineData(3, 0, true, true)]
    [InlineData(3, 1, false, false)]
    [InlineData(4, 1, false, false)]
    [InlineData(5, 1, true, true)]
    [InlineData(5, 2, false, false)]
    public void Fewer_than_half_of_the_voters_lose_data(int voters, int alreadyLost, bool allowsPartial, bool allowsTotal)
    {
        var cluster = Start(voters);
        foreach (var node in cluster.Nodes.Skip(1).Take(alreadyLost)) Wipe(cluster, node);

        cluster.DataLossLimit.Allows(cluster["n1"], DataLoss.Partial).ShouldBe(allowsPartial);
        cluster.DataLossLimit.Allows(cluster["n1"], DataLoss.Total).ShouldBe(allowsTotal);
    }

    [Fact]
    public void A_lost_disk_counts_until_the_cluster_has_registered_the_new_directory()
    {
        var cluster = Start(3);
        Wipe(cluster, cluster["n2"]);
        cluster.Restart(cluster["n2"]);
        cluster.DataLossLimit.Allows(cluster["n1"], DataLoss.Total).ShouldBeFalse();

        cluster.RunUntil(() => cluster["n2"].IsDirectoryRegistered, "n2 can vote");
        cluster.RunFor(TimeSpan.FromSeconds(1));

        cluster.DataLossLimit.Allows(cluster["n1"], DataLoss.Total).ShouldBeTrue();
    }

    [Fact]
    public void A_disk_can_be_lost_while_another_member_is_only_stopped()
    {
        var cluster = Start(3);
        cluster.Crash(cluster["n2"]);

        cluster.DataLossLimit.Allows(cluster["n1"], DataLoss.Total).ShouldBeTrue();
    }

    [Fact]
    public void A_requested_removal_counts_before_the_leader_has_seen_it()
    {
        var cluster = Start(3);
        cluster.DataLossLimit.Expect(cluster.Detach(cluster["n1"], cluster["n3"]), [cluster["n3"].Id]);

        cluster.DataLossLimit.Allows(cluster["n1"], DataLoss.Total).ShouldBeFalse();
        cluster.DataLossLimit.Allows(cluster["n3"], DataLoss.Total).ShouldBeTrue();
    }

    [Fact]
    public void After_one_of_three_disks_is_lost_only_that_member_can_be_removed()
    {
        var cluster = Start(3);
        Wipe(cluster, cluster["n2"]);

        cluster.Nodes.Where(node => cluster.DataLossLimit.AllowsChangeOf([node.Id])).ShouldBe([cluster["n2"]]);
    }

    private static SimulatedCluster Start(int nodes)
    {
        var cluster = new SimulatedCluster(nodes, seed: 1);
        cluster.RunUntilLeader();
        cluster.RunFor(TimeSpan.FromSeconds(1));
        return cluster;
    }

    private static void Wipe(SimulatedCluster cluster, SimulatedNode node)
    {
        cluster.Crash(node);
        cluster.Wipe(node);
    }
}
