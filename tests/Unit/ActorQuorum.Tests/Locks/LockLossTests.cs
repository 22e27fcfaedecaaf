using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Locks;

/// <summary>The clock stands still unless a test advances it, so no lease is renewed or lost by itself.</summary>
public sealed class LockLossTests : IAsyncLifetime
{
    private readonly ManualTime _time = new();
    private InMemoryCluster _cluster = null!;

    private QuorumNode Node => _cluster["n1"];

    private QuorumLockOptions Options => new() { TimeToLive = TimeSpan.FromMinutes(10), Time = _time };

    public async Task InitializeAsync() => _cluster = await InMemoryCluster.StartAsync(1);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("delete")]
    [InlineData("overwrite")]
    [InlineData("revoke")]
    public async Task A_lock_is_lost_when_its_key_leaves_the_lease(string how)
    {
        await using var locks = new QuorumLocks(Node.Store, Options);
        await using var others = new QuorumLocks(Node.Store, Options);
        var held = await locks.AcquireAsync("a").InTime();
        var unrelated = await locks.AcquireAsync("b").InTime();
        var key = (await Node.Store.RangeAsync(StoreRange.StartingWith("a/")).InTime()).Entries.Single();
        var waiting = others.AcquireAsync("a");

        await (how switch
        {
            "delete" => (Task)Node.Store.DeleteAsync(key.Key),
            "overwrite" => Node.Store.PutAsync(key.Key, "data"),
            _ => Node.Leases.RevokeAsync(key.Lease),
        }).InTime();

        await Eventually.ShouldBeAsync(() => held.Lost.IsCancellationRequested, "the lock is lost");
        (held.IsHeld, await held.ReleaseAsync().InTime()).ShouldBe((false, false));
        (await waiting.InTime()).IsHeld.ShouldBeTrue();
        if (how != "revoke") unrelated.IsHeld.ShouldBeTrue();
    }

    [Fact]
    public async Task A_renewal_finds_deleted_keys_that_no_watch_reports()
    {
        await using var locks = new QuorumLocks(new(new UnreliableGateway(Node) { AreWatchesSilent = true }), Options);
        List<QuorumLock> held = [];
        for (var i = 0; i <= HeldKeyMonitor.MaxWatches; i++) held.Add(await locks.AcquireAsync($"{i}").InTime());
        await Node.Store.DeleteAsync(StoreRange.StartingWith($"{HeldKeyMonitor.MaxWatches}/")).InTime();

        _time.Advance(TimeSpan.FromSeconds(2));

        await Eventually.ShouldBeAsync(() => held[^1].Lost.IsCancellationRequested, "the lock is lost");
        held.SkipLast(1).ShouldAllBe(each => each.IsHeld);
    }

    [Fact]
    public async Task After_a_pause_the_token_is_cancelled_before_any_timer_fires()
    {
        await using var locks = new QuorumLocks(Node.Store, Options);
        var held = await locks.AcquireAsync("a").InTime();
        _time.Pause(Options.TimeToLive);
        held.Lost.IsCancellationRequested.ShouldBeTrue();
    }
}
