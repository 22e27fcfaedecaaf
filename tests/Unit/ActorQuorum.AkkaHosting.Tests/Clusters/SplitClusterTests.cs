using ActorQuorum.AkkaHosting.Tests.Harness;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Clusters;

/// <summary>
/// The worst case: each side of a partition downs the other and keeps running. Only the lease keeps singletons and entities unique.
/// </summary>
public sealed class SplitClusterTests
{
    // The side that loses the lease gets a tenth of the TTL to stop its actors before the other side can start them.
    private static readonly QuorumLeaseOptions s_lease = new() { TimeToLive = TimeSpan.FromSeconds(10) };

    [Fact]
    [Trait("Length", "long")]
    public async Task A_cluster_singleton_stays_unique_during_a_split_brain()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3);
        var leader = await quorum.LeaderAsync();
        var follower = quorum.Nodes.First(node => node != leader);
        var runs = new InstanceTracker();
        var nodes = await ShopNode.StartAsync([follower, leader], akka => akka.WithQuorumLease(s_lease).WithSingleton<Clerk>(
            "clerk",
            Props.Create(() => new Clerk(runs)),
            new ClusterSingletonOptions { LeaseImplementation = s_lease, LeaseRetryInterval = TimeSpan.FromMilliseconds(100) }));
        (await AskAsync(nodes[1], "who?")).ShouldBe(Clerk.GetAddress(nodes[0].System));

        await SplitAsync(nodes);

        // The second node keeps requesting the lease, and acquires it once the first node can no longer renew it.
        runs.Running.ShouldBe([Clerk.GetAddress(nodes[0].System)]);
        await follower.StopAsync();
        (await AskAsync(nodes[1], "who?")).ShouldBe(Clerk.GetAddress(nodes[1].System));
        runs.MaxConcurrent.ShouldBe(1);
        foreach (var node in nodes) await node.DisposeAsync();

        static Task<string> AskAsync(ShopNode node, string message) =>
            ActorRegistry.For(node.System).Get<Clerk>().AskWithRetryAsync(message);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_sharded_entity_stays_unique_during_a_split_brain_and_all_shards_share_one_keep_alive()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        var runs = Enumerable.Range(0, 10).ToDictionary(id => $"{id}", _ => new InstanceTracker());
        var nodes = await ShopNode.StartAsync([node, node], akka => akka.WithQuorumLease(s_lease).WithShardRegion<Clerk>(
            "carts",
            id => Props.Create(() => new Clerk(runs[id])),
            HashCodeMessageExtractor.Create(10, message => (string)message),
            new ShardOptions { LeaseImplementation = s_lease, LeaseRetryInterval = TimeSpan.FromMilliseconds(100) }));
        await Eventually.ShouldBeAsync(() => nodes.All(node => CountRegions(node) == 2), "both nodes take part in the sharding");
        var before = await Task.WhenAll(runs.Keys.Select(id => AskAsync(nodes[0], id)));
        before.Distinct().Count().ShouldBe(2);

        // Each actor system uses one quorum lease, however many shards it hosts.
        (await node.Leases.ListAsync()).Count.ShouldBe(2);

        await SplitAsync(nodes);
        var ours = Clerk.GetAddress(nodes[0].System);
        var replies = runs.Keys.Select(id => AskAsync(nodes[0], id)).ToArray();
        await Task.WhenAll(replies.Where((_, i) => before[i] == ours)).InTime();

        await nodes[1].DisposeAsync();
        (await Task.WhenAll(replies).InTime()).ShouldAllBe(where => where == ours);
        runs.Values.ShouldAllBe(run => run.MaxConcurrent == 1);
        await nodes[0].DisposeAsync();

        static int CountRegions(ShopNode node) =>
            ActorRegistry.For(node.System).Get<Clerk>()
                .Ask<CurrentRegions>(GetCurrentRegions.Instance, Eventually.Deadline).Result.Regions.Count;

        static Task<string> AskAsync(ShopNode node, string id) => ActorRegistry.For(node.System).Get<Clerk>().AskWithRetryAsync(id);
    }

    private static async Task SplitAsync(ShopNode[] nodes)
    {
        await ShopNode.PartitionAsync(nodes[..1], nodes[1..]);
        nodes[0].Cluster.Down(nodes[1].Cluster.SelfAddress);
        nodes[1].Cluster.Down(nodes[0].Cluster.SelfAddress);
        await Eventually.ShouldBeAsync(() => nodes.All(node => node.Members.Length == 1), "each side continues alone");
    }
}
