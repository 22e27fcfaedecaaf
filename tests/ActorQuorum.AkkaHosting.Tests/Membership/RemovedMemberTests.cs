using ActorQuorum.AkkaHosting.Tests.Harness;

namespace ActorQuorum.AkkaHosting.Tests.Membership;

public sealed class RemovedMemberTests
{
    [Fact]
    public async Task A_downed_member_is_refused_and_stops_even_after_the_winner_has_released_the_lease()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = await quorum.LeaderAsync();

        // The minority's resolver is as late as that of a paused process.
        await using var cluster = await ResolverCluster.StartAsync(
            [store, store, store], "akka.cluster.split-brain-resolver.lease-majority.acquire-lease-delay-for-minority = 1h");
        ShopNode[] majority = [cluster[0], cluster[1]];
        await ShopNode.PartitionAsync(majority, [cluster[2]]);
        await Eventually.ShouldBeAsync(() => majority.All(node => node.Members.Length == 2), "the majority downs the third node");
        foreach (var node in majority) await cluster.GetLease(node).Release().InTime();

        (await cluster.GetLease(cluster[2]).Acquire().InTime()).ShouldBeFalse();
        await cluster[2].System.WhenTerminated.InTime();
        majority.ShouldAllBe(node => !node.Cluster.IsTerminated);
    }

    [Fact]
    public async Task A_member_that_joined_the_losing_side_stops_with_it()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = await quorum.LeaderAsync();
        await using var cluster = await ResolverCluster.StartAsync([store, store], ResolverCluster.IdleResolvers);
        var (winner, loser, joiner) = (cluster[0], cluster[1], await cluster.StartNodeAsync(store));
        await ShopNode.PartitionAsync([winner], [joiner]);
        await ResolverCluster.SplitAsync([winner], [loser]);
        joiner.Cluster.Join(loser.Cluster.SelfAddress);
        await Eventually.ShouldBeAsync(
            () => joiner.CannotReach(winner) && loser.Cluster.State.Members.Count == 3, "the third node joins the losing side");

        (await cluster.GetLease(joiner).Acquire().InTime()).ShouldBeFalse();
        (await cluster.GetLease(winner).Acquire().InTime()).ShouldBeTrue();

        await Task.WhenAll(loser.System.WhenTerminated, joiner.System.WhenTerminated).InTime();
    }
}
