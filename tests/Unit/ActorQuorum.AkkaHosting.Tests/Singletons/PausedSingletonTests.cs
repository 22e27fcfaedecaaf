using ActorQuorum.AkkaHosting.Singletons;
using ActorQuorum.AkkaHosting.Tests.Harness;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Singletons;

public sealed class PausedSingletonTests
{
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(21);

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_paused_quorum_singleton_and_its_child_continue_only_if_the_node_is_still_the_leader(bool isStillLeader)
    {
        await using var quorum = await InMemoryCluster.StartAsync(2, electionTimeout: TimeSpan.FromSeconds(1));
        var leader = await quorum.LeaderAsync();
        var (time, backlog, childBacklog) = (new ManualTime(), new Backlog(), new Backlog());
        await using var node = await ShopNode.StartAsync(
            leader,
            akka => akka.WithActors((system, _) =>
            {
                QuorumSingleton.Start(system, "worker", _ => backlog.Props, time);
                QuorumSingleton.Start(system, "parent", _ => Props.Create(() => new Parent(childBacklog)), time);
            }),
            cluster: null);
        await Task.WhenAll(backlog.Busy, childBacklog.Busy).InTime();

        time.Pause(s_pause);
        await Task.WhenAll(backlog.ResumeAsync(), childBacklog.ResumeAsync());

        if (isStillLeader)
        {
            (backlog.Handled.Count, childBacklog.Handled.Count).ShouldBe((1, 1));
            time.Advance(TimeSpan.Zero);
            await Eventually.ShouldBeAsync(() => backlog.Handled.Count == 3 && childBacklog.Handled.Count == 3, "the actors continue");
            backlog.Handled.ShouldBe(["first", "second", "third"]);
        }
        else
        {
            await leader.HandOverAsync(Eventually.Deadline);
            await Task.WhenAll(backlog.Stopped, childBacklog.Stopped).InTime();
            backlog.Handled.Concat(childBacklog.Handled).ShouldBe(["first", "first"]);
        }
    }

    [Fact]
    public async Task A_cluster_singleton_that_has_lost_its_lease_handles_only_its_termination_message()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = await quorum.LeaderAsync();
        var (lease, backlog) = (new QuorumLeaseOptions(), new Backlog());
        var nodes = await ShopNode.StartAsync([store], akka => akka.WithQuorumLease(lease).WithSingleton<Backlog>(
            "worker", backlog.Props, new ClusterSingletonOptions { LeaseImplementation = lease, TerminationMessage = "stop" }));
        await using var node = nodes[0];
        var singleton = await backlog.Busy.InTime();

        await LoseLeasesAsync(store, node, $"shop-singleton-{singleton.Path.Parent}");
        await backlog.ResumeAsync();

        await Eventually.ShouldBeAsync(() => backlog.Handled.Contains("stop"), "the singleton receives its termination message");

        // The manager then acquires the lease again, and starts a new instance.
        backlog.Handled.Take(2).ShouldBe(["first", "stop"]);
        await backlog.Stopped.InTime();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_entity_stops_working_before_its_shard_learns_that_the_lease_is_lost()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = await quorum.LeaderAsync();
        var (lease, backlog) = (new QuorumLeaseOptions(), new Backlog());
        var nodes = await ShopNode.StartAsync([store], akka => akka.WithQuorumLease(lease).WithShardRegion<Backlog>(
            "carts",
            _ => backlog.Props,
            HashCodeMessageExtractor.Create(1, _ => "cart"),
            new ShardOptions { LeaseImplementation = lease }));
        await using var node = nodes[0];
        ActorRegistry.For(node.System).Get<Backlog>().Tell(new ShardRegion.StartEntity("cart"));
        await backlog.Busy.InTime();

        // A second request replaces the shard's loss callback.
        (await node.GetLease("shop-shard-carts-0").Acquire().InTime()).ShouldBeTrue();
        await LoseLeasesAsync(store, node, "shop-shard-carts-0");
        await backlog.ResumeAsync();

        await node.DisposeAsync();
        backlog.Handled.ShouldBe(["first"]);
    }

    private static async Task LoseLeasesAsync(QuorumNode store, ShopNode node, string leaseName)
    {
        var lease = node.GetLease(leaseName);
        lease.CheckLease().ShouldBeTrue();
        foreach (var id in await store.Leases.ListAsync()) await store.Leases.RevokeAsync(id);
        await Eventually.ShouldBeAsync(() => !lease.CheckLease(), "the lease is lost");

        // The gate may reuse its last answer during the current clock tick.
        var lostAt = Environment.TickCount64;
        await Eventually.ShouldBeAsync(() => Environment.TickCount64 > lostAt, "the clock ticks");
    }

    private sealed class Parent : ReceiveActor
    {
        public Parent(Backlog backlog) => Context.ActorOf(backlog.Props);
    }
}
