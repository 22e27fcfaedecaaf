using System.Net;
using System.Net.Sockets;
using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class QuorumClientTests : IAsyncLifetime, IAsyncDisposable
{
    // The holder of a lock has a virtual clock, and the cluster never expires its lease.
    private static readonly TimeSpan s_timeToLive = TimeSpan.FromDays(1);

    private readonly ManualTime _time = new();
    private readonly List<EtcdServer> _servers = [];
    private InMemoryCluster _cluster = null!;
    private QuorumClient _client = null!;

    private QuorumStore Store => _client.Store;

    public async Task InitializeAsync()
    {
        _cluster = await InMemoryCluster.StartAsync(3);
        await _cluster.LeaderAsync();
        foreach (var node in _cluster.Nodes) _servers.Add(await ServerFixture.StartAsync(node, "127.0.0.1:0"));
        _client = new([.. _servers.Select(server => server.Address)]);
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        foreach (var server in _servers) await server.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_wrapped_node_keeps_its_watches()
    {
        var store = new QuorumStore(new WrappedNode(_cluster["n1"]));
        var revision = await store.PutAsync("wrapped", "value");
        await using var changes = store.WatchAsync(StoreRange.All, revision).GetAsyncEnumerator();
        (await changes.MoveNextAsync()).ShouldBeTrue();
        changes.Current.Revision.ShouldBe(revision);
    }

    [Fact]
    public async Task A_client_can_read_and_write_the_store()
    {
        var first = await Store.PutAsync("a/1", "one").InTime();
        (await Store.GetAsync("a/1").InTime()).ShouldBe(new("a/1", "one", first, first, 1));
        (await Store.GetAsync("a/1", Consistency.Serializable).InTime()).ShouldNotBeNull();
        (await Store.CommitAsync(new StoreTransaction().WhenMissing("a/1").Put("a/2", "two")).InTime()).IsCommitted.ShouldBeFalse();
        (await Store.CompareAndSetAsync("a/1", first, "uno").InTime()).ShouldBe(new(true, first + 1));
        var page = await Store.RangeAsync(StoreRange.StartingWith("a/")).InTime();
        (page.Count, page.Revision, page.Entries[0].Value.ToString()).ShouldBe((1, first + 1, "uno"));
        (await Store.DeleteAsync("a/1").InTime()).ShouldBeTrue();
        (await Store.GetAsync("a/1").InTime()).ShouldBeNull();
        (await Should.ThrowAsync<QuorumException>(() => Store.PutAsync("a", "1", lease: 8).InTime())).Error.ShouldBe(QuorumError.Refused);
    }

    [Fact]
    public async Task A_client_can_grant_renew_and_revoke_leases()
    {
        var id = await _client.Leases.GrantAsync(TimeSpan.FromSeconds(30)).InTime();
        await Store.PutAsync("a", "1", lease: id).InTime();
        (await _client.Leases.KeepAliveAsync(id).InTime()).ShouldBe(TimeSpan.FromSeconds(30));
        var status = (await _client.Leases.GetAsync(id).InTime())!;
        (status.TimeToLive, string.Concat(status.Keys)).ShouldBe((TimeSpan.FromSeconds(30), "a"));
        (await _client.Leases.ListAsync().InTime()).ShouldBe([id]);
        (await _client.Leases.RevokeAsync(id).InTime()).ShouldBeTrue();
        (await _client.Leases.RevokeAsync(id).InTime()).ShouldBeFalse();
        (await _client.Leases.KeepAliveAsync(id).InTime()).ShouldBeNull();
        (await _client.Leases.GetAsync(id).InTime()).ShouldBeNull();
    }

    [Fact]
    public async Task A_watch_continues_on_another_node()
    {
        var first = await Store.PutAsync("a", "1").InTime();
        await using var changes = Store.WatchAsync(StoreRange.Of("a"), first).GetAsyncEnumerator();
        (await changes.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
        changes.Current.Changes.ShouldBe([new("a", new("a", "1", first, first, 1), null)]);
        await _servers[0].DisposeAsync();
        await _cluster["n2"].Store.DeleteAsync("a").InTime();
        (await changes.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
        changes.Current.Changes.ShouldBe([new("a", null, new("a", "1", first, first, 1))]);
    }

    [Fact]
    public async Task A_lock_survives_failover_to_another_node()
    {
        await using var locks = new QuorumLocks(Store, new() { TimeToLive = s_timeToLive, Time = _time });
        await using var otherLocks = new QuorumLocks(_cluster["n3"].Store);
        var firstLock = await locks.AcquireAsync("a").InTime();
        await _servers[0].DisposeAsync();
        await _servers[1].DisposeAsync();
        await ShouldOutliveItsTimeToLiveAsync(firstLock);
        (await otherLocks.TryAcquireAsync("a").InTime()).ShouldBeNull();

        var waiting = otherLocks.AcquireAsync("a");
        (await firstLock.ReleaseAsync().InTime()).ShouldBeTrue();
        await using var next = await waiting.InTime();
        next.FencingToken.ShouldBeGreaterThan(firstLock.FencingToken);
    }

    /// <summary>A hung node still accepts connections and requests, like a process stopped with SIGSTOP.</summary>
    [Fact]
    public async Task A_lock_survives_a_node_that_hangs()
    {
        await using var node = new HangingServer(_servers[0].Address);
        using var client = new QuorumClient(node.Address, _servers[1].Address, _servers[2].Address);
        await using var locks = new QuorumLocks(client.Store, new() { TimeToLive = s_timeToLive, Time = _time });
        var held = await locks.AcquireAsync("a").InTime();
        node.Hang();
        await ShouldOutliveItsTimeToLiveAsync(held);
    }

    [Fact]
    public async Task A_watch_starts_at_a_node_that_answers()
    {
        var address = Loopback.FreeAddress();
        using var client = new QuorumClient(address, _servers[1].Address, _servers[2].Address);
        var first = await client.Store.PutAsync("a", "1").InTime();
        await using var empty = await ServerFixture.OpenAsync(address: address);
        await using var changes = client.Store.WatchAsync(StoreRange.Of("a"), first).GetAsyncEnumerator();

        // The first endpoint was down during the put, and now has an empty store. A watch that started there would get nothing.
        (await changes.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
    }

    [Fact]
    public async Task An_unreachable_cluster_and_invalid_endpoints_are_errors()
    {
        // A bound socket that does not listen rejects connections, and keeps the servers of parallel tests from taking its port.
        using var closedPort = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closedPort.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [$"{closedPort.LocalEndPoint}"], RequestTimeout = TimeSpan.FromMilliseconds(500) });
        var error = await Should.ThrowAsync<QuorumException>(() => client.Store.PutAsync("a", "1").InTime());
        error.Error.ShouldBe(QuorumError.NoLeader);
        error.Message.ShouldStartWith("cannot connect: 127.0.0.1:");
        Should.Throw<ArgumentException>(() => new QuorumClient("127.0.0.1"))
            .Message.ShouldStartWith("'127.0.0.1' is not an endpoint: use host:port");
        Should.Throw<ArgumentException>(() => new QuorumClient());
    }

    /// <summary>Lets the first renewal time out if it hangs, and waits until one has succeeded.</summary>
    private async Task ShouldOutliveItsTimeToLiveAsync(QuorumLock held)
    {
        var (interval, attempt, retry) = (TimeSpan.FromSeconds(2), s_timeToLive * (1.0 / 3), TimeSpan.FromMilliseconds(200));
        _time.Advance(interval);
        await Eventually.ShouldBeAsync(() => _time.Waiting.Any(wait => wait <= attempt), "a renewal has begun");
        _time.Pause(attempt);
        _time.Advance(TimeSpan.Zero);
        await Eventually.ShouldBeAsync(
            () =>
            {
                _time.Advance(retry);
                return _time.Waiting.Any(wait => wait > s_timeToLive * 0.8);
            },
            "a renewal has moved the end of the lease");
        _time.Pause(s_timeToLive * 0.7);
        held.IsHeld.ShouldBeTrue();
    }
}
