using ActorQuorum.AkkaHosting.Tests.Harness;
using ActorQuorum.Locks;
using Akka.Cluster;

namespace ActorQuorum.AkkaHosting.Tests.Membership;

public sealed class ResolverDecisionTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task One_of_three_sides_survives_although_the_winner_loses_its_lease_and_the_cluster_can_restart()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = await quorum.LeaderAsync();
        await using var cluster = await ResolverCluster.StartAsync([store, store, store], ResolverCluster.IdleResolvers);
        await ResolverCluster.SplitAsync([cluster[0]], [cluster[1]], [cluster[2]]);
        (await cluster.GetLease(cluster[0]).Acquire().InTime()).ShouldBeTrue();

        // Revoking has the same effect on the store as an expiry.
        foreach (var lease in await store.Leases.ListAsync()) await store.Leases.RevokeAsync(lease);

        (await Task.WhenAll(cluster.GetLease(cluster[1]).Acquire(), cluster.GetLease(cluster[2]).Acquire()).InTime())
            .ShouldBe([false, false]);
        await Task.WhenAll(cluster[1].System.WhenTerminated, cluster[2].System.WhenTerminated).InTime();
        cluster[0].Cluster.IsTerminated.ShouldBeFalse();

        // The record outlives the cluster, and must not block the next one.
        await cluster[0].DisposeAsync();
        await using var restarted = await ResolverCluster.StartAsync([store], ResolverCluster.IdleResolvers);
        (await restarted.GetLease(restarted[0]).Acquire().InTime()).ShouldBeTrue();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_resolver_that_still_holds_its_lease_records_the_next_partition_too()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = await quorum.LeaderAsync();
        await using var cluster = await ResolverCluster.StartAsync([store, store], ResolverCluster.IdleResolvers);
        var lease = cluster.GetLease(cluster[0]);
        (await lease.Acquire().InTime(), lease.CheckLease()).ShouldBe((true, true));

        // Earlier releases use only the lock.
        await using var locks = new QuorumLocks(store.Store);
        (await locks.TryAcquireAsync("shop-akka-sbr").InTime()).ShouldBeNull();

        await ResolverCluster.SplitAsync([cluster[0]], [cluster[1]]);

        // After a successful check, the resolver would down the other side without a request.
        lease.CheckLease().ShouldBeFalse();
        (await lease.Acquire().InTime(), lease.CheckLease()).ShouldBe((true, true));
        await cluster[1].System.WhenTerminated.InTime();
    }

    /// <summary>A refused resolver downs every member that it can reach.</summary>
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_downed_member_that_still_reaches_a_survivor_leaves_before_it_is_refused()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = await quorum.LeaderAsync();
        await using var cluster = await ResolverCluster.StartAsync([store, store, store], ResolverCluster.IdleResolvers);
        var (loser, survivor) = (cluster[0], cluster[2]);
        await ResolverCluster.SplitAsync([loser], [cluster[1]]);
        await Eventually.ShouldBeAsync(
            () => survivor.CannotReach(loser) && survivor.CannotReach(cluster[1]), "the survivor learns of the broken link");
        (await cluster.GetLease(survivor).Acquire().InTime()).ShouldBeTrue();

        (await cluster.GetLease(loser).Acquire().InTime()).ShouldBeFalse();

        (loser.Cluster.IsTerminated || loser.Cluster.SelfMember.Status == MemberStatus.Removed).ShouldBeTrue();
        survivor.Cluster.SelfMember.Status.ShouldBe(MemberStatus.Up);
    }
}
