using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Events;
using ActorQuorum.TestKit.Faults;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class MinimalQuorumCheckTests
{
    [Theory]
    [InlineData(1, "n1")]
    [InlineData(2, "n1 n2")]
    [InlineData(3, "n1 n2", "n1 n3", "n2 n3")]
    [InlineData(4, "n1 n2 n3", "n1 n2 n4", "n1 n3 n4", "n2 n3 n4")]
    public void The_seeds_choose_every_smallest_majority(int nodes, params string[] expected) =>
        ListQuorums(Start(nodes)).ShouldBe(expected, ignoreOrder: true);

    [Fact]
    public void A_member_with_a_new_directory_is_in_no_quorum()
    {
        var cluster = Start(3);
        cluster.Crash(cluster["n2"]);
        cluster.Wipe(cluster["n2"]);
        cluster.Restart(cluster["n2"]);

        ListQuorums(cluster).ShouldBe(["n1 n3"]);
    }

    [Theory]
    [InlineData(2, "n1 n2")]
    [InlineData(3, "n1 n3")]
    public void A_copy_is_in_a_quorum_only_together_with_all_voters(int nodes, string expected)
    {
        var cluster = Start(nodes);
        var node = cluster["n2"];
        cluster.Crash(node);
        cluster.RestoreCopy(node, node.CopyDirectory());
        node.HasCopiedFiles = true;
        cluster.Restart(node);

        ListQuorums(cluster).ShouldBe([expected]);
    }

    [Fact]
    public void An_uncommitted_configuration_counts_only_for_quorums_that_hold_it()
    {
        var cluster = Start(3);
        var leader = cluster.Leader!;
        var followers = cluster.Nodes.Where(node => node != leader).ToList();
        var (removed, kept) = (followers[0], followers[1]);
        cluster.Drop<AppendEntries>();
        cluster.Detach(leader, removed);
        cluster.RunUntil(() => leader.Core.Membership.IsJoint, "the leader has appended the joint configuration");

        ListQuorums(cluster).ShouldBe([Describe([leader, kept]), Describe([removed, kept])], ignoreOrder: true);
    }

    [Fact]
    public void The_check_fails_if_the_cluster_serves_only_with_more_than_a_quorum()
    {
        var cluster = Start(3);
        var seed = (ulong)Enumerable.Range(1, 100).First(seed => Choose(cluster, seed) == "n1 n2");
        cluster.Drop(message => message is { From: "n1", To: "n2" } or { From: "n2", To: "n1" });

        Should.Throw<TimeoutException>(() => new MinimalQuorumCheck(cluster, seed).Require(withinSeconds: 10))
            .Message.ShouldContain("the quorum n1 n2 has not served");
    }

    [Fact]
    public void All_nodes_return_after_the_check()
    {
        var cluster = Start(5);

        new MinimalQuorumCheck(cluster, seed: 1).Require(withinSeconds: 10);

        cluster.Coverage.MinimalQuorums.ShouldBe(1);
        cluster.RunUntilConverged();
        cluster.Members.Count.ShouldBe(5);
    }

    private static SimulatedCluster Start(int nodes)
    {
        var cluster = new SimulatedCluster(nodes, seed: 1);
        cluster.RunUntilLeader();
        cluster.RunFor(TimeSpan.FromSeconds(1));
        return cluster;
    }

    private static List<string> ListQuorums(SimulatedCluster cluster) =>
        [.. Enumerable.Range(1, 40).Select(seed => Choose(cluster, seed)).Distinct()];

    private static string Choose(SimulatedCluster cluster, int seed) =>
        Describe(new MinimalQuorumCheck(cluster, (ulong)seed).ChooseQuorum().ShouldNotBeNull());

    private static string Describe(IEnumerable<SimulatedNode> nodes) => string.Join(' ', nodes.OrderBy(node => node.Number));
}
