using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Node;

public sealed class LeaseApiTests : IAsyncLifetime
{
    private InMemoryCluster _cluster = null!;
    private QuorumNode _follower = null!;

    private QuorumLeases Leases => _follower.Leases;

    public async Task InitializeAsync()
    {
        _cluster = await InMemoryCluster.StartAsync(3);
        var leader = await _cluster.LeaderAsync();
        _follower = _cluster.Nodes.First(node => node != leader);
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_follower_grants_renews_reads_and_revokes_leases()
    {
        var id = await Leases.GrantAsync(TimeSpan.FromSeconds(29.5)).InTime();
        id.ShouldBePositive();
        (await Leases.GrantAsync(TimeSpan.FromSeconds(60), id: 7).InTime()).ShouldBe(7);
        (await Leases.ListAsync().InTime()).Order().ShouldBe([7, id]);

        await _follower.Store.PutAsync("b", "1", lease: id).InTime();
        await _follower.Store.CommitAsync(new StoreTransaction().Put("a", "1", lease: id)).InTime();
        (await _follower.Store.GetAsync("a").InTime())!.Lease.ShouldBe(id);
        (await Leases.KeepAliveAsync(id).InTime()).ShouldBe(TimeSpan.FromSeconds(30));
        var status = (await Leases.GetAsync(id).InTime())!;
        (status.Id, status.TimeToLive, string.Concat(status.Keys)).ShouldBe((id, TimeSpan.FromSeconds(30), "ab"));
        status.Remaining.ShouldBeInRange(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

        (await Leases.RevokeAsync(id).InTime()).ShouldBeTrue();
        (await Leases.RevokeAsync(id).InTime()).ShouldBeFalse();
        (await Leases.KeepAliveAsync(id).InTime()).ShouldBeNull();
        (await Leases.GetAsync(id).InTime()).ShouldBeNull();
        (await _follower.Store.RangeAsync(StoreRange.All).InTime()).Count.ShouldBe(0);
    }

    [Fact]
    public async Task Requests_that_cannot_succeed_are_refused()
    {
        await Leases.GrantAsync(TimeSpan.FromSeconds(60), id: 7).InTime();
        (await Should.ThrowAsync<QuorumException>(Leases.GrantAsync(TimeSpan.FromSeconds(60), id: 7)))
            .Message.ShouldContain("lease already exists");
        (await Should.ThrowAsync<QuorumException>(_follower.Store.PutAsync("a", "1", lease: 8)))
            .Message.ShouldContain("requested lease not found");
        await Should.ThrowAsync<ArgumentOutOfRangeException>(Leases.GrantAsync(TimeSpan.Zero));
    }
}
