using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class LeaseTests
{
    private const long Lease = 7;
    private const long TtlSeconds = 4;

    [Fact]
    public void The_uncommitted_expiry_of_a_lease_has_no_effect()
    {
        var cluster = new SimulatedCluster(3, seed: 1);
        var oldLeader = cluster.RunUntilLeader();
        ShouldSucceed(cluster, cluster.GrantLease(oldLeader, Lease, TtlSeconds));
        ShouldSucceed(cluster, cluster.Put(oldLeader, "key", "value", lease: Lease));
        cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds - 0.2));
        var last = oldLeader.LogTerms.Count;
        cluster.Isolate(oldLeader);
        cluster.RunUntil(() => oldLeader.LogTerms.Count > last, "the old leader cannot commit the expiry of the lease");
        cluster.RunUntil(() => cluster.Leader is { } leader && leader != oldLeader, "a new leader is elected");

        ShouldSucceed(cluster, cluster.KeepAlive(cluster.RunUntilLeader(), Lease));
        cluster.Heal();
        cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds - 0.5));
        foreach (var node in cluster.Nodes) node.Content.ShouldContainKey("key");
        cluster.RunFor(TimeSpan.FromSeconds(1));
        foreach (var node in cluster.Nodes) (node.Content.Count, node.Leases.Count).ShouldBe((0, 0));
    }

    [Fact]
    public void A_new_leader_resets_the_TTL_of_a_lease()
    {
        var cluster = new SimulatedCluster(3, seed: 2);
        var oldLeader = cluster.RunUntilLeader();
        ShouldSucceed(cluster, cluster.GrantLease(oldLeader, Lease, TtlSeconds));
        cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds - 1));
        cluster.Crash(oldLeader);
        cluster.RunUntilLeader();
        cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds - 0.5));
        cluster.Leader!.Leases.ShouldBe([Lease]);
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Leader!.Leases.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_leader_that_started_from_a_snapshot_knows_all_leases()
    {
        var cluster = new SimulatedCluster(3, seed: 3, node => node with { Snapshot = new() { Entries = 20, TrailingEntries = 1 } });
        var leader = cluster.RunUntilLeader();
        ShouldSucceed(cluster, cluster.GrantLease(leader, Lease, 30));
        for (var i = 0; i < 100; i++) ShouldSucceed(cluster, cluster.Put(cluster.RunUntilLeader(), "other", $"{i}"));
        foreach (var node in cluster.Nodes) cluster.Crash(node);
        foreach (var node in cluster.Nodes) cluster.Restart(node);
        ShouldSucceed(cluster, cluster.KeepAlive(cluster.RunUntilLeader(), Lease));
        cluster.RunFor(TimeSpan.FromSeconds(31));
        cluster.Leader!.Leases.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void Many_keep_alives_need_few_messages_between_nodes()
    {
        var cluster = new SimulatedCluster(3, seed: 4);
        var follower = cluster.Nodes.First(node => node != cluster.RunUntilLeader());
        for (var id = 1; id <= 1000; id++) ShouldSucceed(cluster, cluster.GrantLease(cluster.Leader!, id, 60));
        var messages = 0;
        cluster.Delay(_ =>
        {
            messages++;
            return TimeSpan.Zero;
        });
        SimulatedRequest[] renewed = [.. Enumerable.Range(1, 1000).Select(id => cluster.KeepAlive(follower, id))];
        cluster.RunUntil(() => renewed.All(request => request.IsEnded), "all leases are renewed");
        renewed.ShouldAllBe(request => request.Result!.IsSuccess);
        messages.ShouldBeLessThan(200);
    }

    private static void ShouldSucceed(SimulatedCluster cluster, SimulatedRequest request)
    {
        cluster.RunUntil(() => request.IsEnded, "an answer");
        request.Error.ShouldBeNull(request.Message);
        request.Result!.Error.ShouldBeNull();
    }
}
