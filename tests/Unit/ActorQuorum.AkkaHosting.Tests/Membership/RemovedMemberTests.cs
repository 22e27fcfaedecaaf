using System.Collections.Concurrent;
using ActorQuorum.AkkaHosting.Tests.Harness;
using ActorQuorum.Node;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Membership;

public sealed class RemovedMemberTests
{
    [Fact]
    [Trait("Length", "medium")]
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
    [Trait("Length", "long")]
    public async Task A_member_that_an_operator_downed_never_hosts_a_quorum_singleton_again()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        var leader = await quorum.LeaderAsync();
        var runs = new InstanceTracker();
        var starts = new ConcurrentQueue<(ActorSystem System, long Token)>();

        // The removed process keeps running, so that its node can become the leader again.
        await using var cluster = await ResolverCluster.StartAsync(
            [.. quorum.Nodes.Where(node => node != leader), leader],
            $"{ResolverCluster.IdleResolvers}\nakka.cluster.run-coordinated-shutdown-when-down = off",
            akka => akka.WithQuorumSingleton<Clerk>("clerk", (system, _, _, token) =>
            {
                starts.Enqueue((system, token));
                return Props.Create(() => new Clerk(runs));
            }));
        var removed = cluster[2];
        await ResolverCluster.SplitAsync([cluster[0], cluster[1]], [removed]);
        cluster[0].Cluster.Down(removed.Cluster.SelfAddress);
        await Eventually.ShouldBeAsync(() => removed.Cluster.IsTerminated, "the removed member leaves its own cluster");
        await Eventually.ShouldBeAsync(
            () => runs.Running is [var address] && address != Clerk.GetAddress(removed.System), "a survivor runs the singleton");

        var term = leader.Status.Term;
        await ((IServedNode)await quorum.LeaderAsync()).HandOverAsync(leader.Status.Self.Id, Eventually.Deadline);

        await Eventually.ShouldBeAsync(() => starts.Any(start => start.Token > term), "the singleton starts again");
        starts.ShouldNotContain(start => start.Token > term && start.System == removed.System);
    }

    [Fact]
    [Trait("Length", "long")]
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
