using ActorQuorum.AkkaHosting.Tests.Harness;

namespace ActorQuorum.AkkaHosting.Tests.Leases;

public sealed class LeaseTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_lease_belongs_to_one_system_and_not_to_its_address()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        await using var first = new LeaseUser(await quorum.LeaderAsync());
        await using var restarted = new LeaseUser(await quorum.LeaderAsync());

        (await first["sbr"].Acquire().InTime()).ShouldBeTrue();
        (await restarted["sbr"].Acquire().InTime()).ShouldBeFalse();
        (first["sbr"].CheckLease(), restarted["sbr"].CheckLease()).ShouldBe((true, false));

        (await first["sbr"].Release().InTime()).ShouldBeTrue();
        first["sbr"].CheckLease().ShouldBeFalse();
        (await restarted["sbr"].Acquire().InTime()).ShouldBeTrue();
    }

    [Fact]
    public async Task An_actor_that_restarts_acquires_its_lease_again()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        await using var user = new LeaseUser(await quorum.LeaderAsync());

        (await user["singleton"].Acquire().InTime()).ShouldBeTrue();
        (await user["singleton"].Acquire(_ => { }).InTime()).ShouldBeTrue();
    }

    [Fact]
    public async Task A_lease_can_be_acquired_again_right_after_its_release()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        await using var user = new LeaseUser(await quorum.LeaderAsync());
        var lease = user["sbr"];
        (await lease.Acquire().InTime()).ShouldBeTrue();
        for (var i = 0; i < 50; i++)
        {
            var released = lease.Release();
            var acquired = lease.Acquire();
            (await released.InTime(), await acquired.InTime(), lease.CheckLease()).ShouldBe((true, true, true));
        }
    }

    [Fact]
    public async Task Names_with_slashes_do_not_block_each_other()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        await using var user = new LeaseUser(await quorum.LeaderAsync());

        (await user["shop-singleton-akka://shop/user/a/b"].Acquire().InTime()).ShouldBeTrue();
        (await user["shop-singleton-akka://shop/user/a"].Acquire().InTime()).ShouldBeTrue();
    }

    [Fact]
    public async Task A_hundred_leases_share_one_keep_alive()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using var user = new LeaseUser(node);

        (await Task.WhenAll(Enumerable.Range(0, 100).Select(i => user[$"shop-shard-carts-{i}"].Acquire())).InTime())
            .ShouldAllBe(isAcquired => isAcquired);

        (await node.Leases.ListAsync()).Count.ShouldBe(1);
    }

    /// <summary>A shard blocks while it releases its lease, and its dispatcher may have only one thread.</summary>
    [Fact]
    public async Task A_caller_can_block_its_only_thread_until_a_lease_is_released()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        await using var user = new LeaseUser(await quorum.LeaderAsync());
        var oneThread = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);

        var isReleased = oneThread.StartNew(() => user["shard"].Acquire().Result && user["shard"].Release().Result);

        (await isReleased.InTime()).ShouldBeTrue();
    }
}
