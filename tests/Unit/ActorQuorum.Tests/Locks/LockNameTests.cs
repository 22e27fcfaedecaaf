using ActorQuorum.DistributedLock;
using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Locks;

public sealed class LockNameTests : IAsyncLifetime
{
    private static readonly QuorumLockOptions s_longLease = new() { TimeToLive = TimeSpan.FromMinutes(10) };
    private InMemoryCluster _cluster = null!;

    private QuorumNode Node => _cluster["n1"];

    public async Task InitializeAsync() => _cluster = await InMemoryCluster.StartAsync(1);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Data_keys_do_not_block_a_lock()
    {
        await using var locks = new QuorumLocks(Node.Store, s_longLease);
        var lease = await Node.Leases.GrantAsync(TimeSpan.FromMinutes(10)).InTime();
        foreach (var key in (string[])["orders/", "orders/1", "orders/694da2857b66c955"]) await Node.Store.PutAsync(key, "").InTime();
        foreach (var key in (string[])["orders/2", "orders/new", $"orders/1/{lease:x}"]) await Node.Store.PutAsync(key, "", lease).InTime();

        (await locks.FindHolderAsync("orders", default).InTime()).ShouldBeNull();
        (await locks.TryAcquireAsync("orders").InTime()).ShouldNotBeNull();
        (await locks.FindHolderAsync("orders", default).InTime()).ShouldNotBeNull().Id.ShouldNotBe(lease);
    }

    [Fact]
    public async Task A_holder_is_found_behind_data_although_it_changes_during_the_search()
    {
        var lease = await Node.Leases.GrantAsync(TimeSpan.FromMinutes(10)).InTime();
        await Node.Store.PutAsync("orders/data", "").InTime();
        await Node.Store.PutAsync($"orders/{lease:x}-1", "", lease).InTime();
        await using var locks = new QuorumLocks(new(new InterruptedGateway(Node.Store.Gateway, HandOverAsync)));

        (await locks.FindHolderAsync("orders", default).InTime()).ShouldNotBeNull().Id.ShouldBe(lease);

        async Task HandOverAsync()
        {
            await Node.Store.PutAsync($"orders/{lease:x}-2", "", lease);
            await Node.Store.DeleteAsync($"orders/{lease:x}-1");
        }
    }

    /// <summary>The keys are those of etcd's clients for Go and Node.js, and of earlier releases.</summary>
    [Theory]
    [InlineData("ff", 255)]
    [InlineData("ff-1a", 255)]
    [InlineData("255", 255)]
    [InlineData("-ff", -255)]
    [InlineData("694da2857b66c955", 255)]
    public async Task Another_client_holds_its_lock_among_many_data_keys(string suffix, long lease)
    {
        await using var locks = new QuorumLocks(Node.Store, s_longLease);
        await Node.Leases.GrantAsync(TimeSpan.FromMinutes(10), lease).InTime();
        await Node.Store.PutAsync($"orders/{suffix}", "", lease).InTime();
        await Task.WhenAll(Enumerable.Range(0, LockQueueScanner.PageKeys + 1).Select(i => Node.Store.PutAsync($"orders/0{i}", "")))
            .InTime();

        (await locks.TryAcquireAsync("orders").InTime()).ShouldBeNull();
        var waiting = locks.AcquireAsync("orders");
        await Node.Leases.RevokeAsync(lease).InTime();
        (await waiting.InTime()).IsHeld.ShouldBeTrue();
    }

    [Fact]
    public async Task Each_name_of_a_distributed_lock_is_a_lock_of_its_own()
    {
        await using var locks = new QuorumLocks(Node.Store, s_longLease);
        var provider = new QuorumDistributedLockProvider(locks);
        var longName = new string('x', QuorumLocks.MaxNameBytes);
        string[] names = ["a/b/c", "a/b", "a//", "a/", "a", "A", "a%2Fb", "/", "\0", "", longName, longName + "1", longName + "2"];
        foreach (var name in names) (await provider.CreateLock(name).TryAcquireAsync().AsTask().InTime()).ShouldNotBeNull(name);
        foreach (var name in names) (await provider.CreateLock(name).TryAcquireAsync().AsTask().InTime()).ShouldBeNull(name);

        // Earlier releases and etcd's clients look for this key.
        (await Node.Store.RangeAsync(StoreRange.StartingWith("a/b/c/")).InTime()).Count.ShouldBe(1);
    }

    private sealed class InterruptedGateway(IStoreGateway inner, Func<Task> beforeSecondQuery) : GatewayDecorator(inner)
    {
        private int _queries;

        public override async Task<CommandResult> QueryAsync(
            StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            if (++_queries == 2) await beforeSecondQuery();
            return await base.QueryAsync(query, consistency, cancellationToken);
        }
    }
}
