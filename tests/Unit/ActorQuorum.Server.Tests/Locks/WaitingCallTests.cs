using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Platform;
using ActorQuorum.Server.Etcd.Wire.V3Lock;
using ActorQuorum.Server.Tests.Http;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Locks;

/// <summary>Calls that wait, however many there are, must not block the <c>Unlock</c> or the keep-alive of a holder.</summary>
public sealed class WaitingCallTests
{
    private const string Service = "/v3lockpb.Lock/";
    private static readonly ByteString s_name = ByteString.CopyFromUtf8("job");

    [Fact]
    public async Task A_connection_with_more_waiters_than_streams_still_unlocks()
    {
        const int MaxStreams = 100;
        await using var fixture = await ServerFixture.OpenAsync(new LimitOptions { PendingRequests = 4 * MaxStreams });
        var held = await LockAsync(fixture);
        var waiters = Enumerable.Range(0, MaxStreams + 20).Select(async _ => await UnlockAsync(fixture, await LockAsync(fixture))).ToList();
        await Eventually.ShouldBeAsync(async () => await CountKeysAsync(fixture) > waiters.Count, "all waiters have joined");

        await UnlockAsync(fixture, held);

        await Task.WhenAll(waiters).InTime();
    }

    [Fact]
    public async Task Json_waiters_leave_connections_for_the_unlock_and_the_keep_alive()
    {
        const int MaxConnections = 16;
        await using var fixture = await ServerFixture.OpenAsync(new LimitOptions { PendingRequests = MaxConnections });
        using JsonClient holder = new(fixture.Server.Address), waiter = new(fixture.Server.Address);
        var lease = await GrantAsync(fixture);
        var key = LockWaiter.CreateKey(s_name, lease);
        await new QuorumStore(fixture.Node).PutAsync(key.Memory, "", lease);
        List<Task<JsonReply>> waiters = [];
        while (waiters is not [.., { IsCompleted: true }])
        {
            waiters.Add(waiter.PostAsync("/v3/lock/lock", $$"""{"name":"{{s_name.ToBase64()}}","lease":{{await GrantAsync(fixture)}}}"""));
            await Eventually.ShouldBeAsync(
                async () => waiters[^1].IsCompleted || await CountKeysAsync(fixture) > waiters.Count, "the call waits or has failed");
        }

        (waiters.Count, (await waiters[^1]).Status).ShouldBe((MaxConnections - 1, 429));
        fixture.Node.MissesLeases = true;
        (await holder.PostAsync("/v3/lease/keepalive", $$"""{"ID":{{lease}}}""")).Status.ShouldBe(200);
        fixture.Node.MissesLeases = false;
        (await holder.PostAsync("/v3/lock/unlock", $$"""{"key":"{{key.ToBase64()}}"}""")).Status.ShouldBe(200);
        (await waiters[0]).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Waiters_leave_memory_for_the_unlock()
    {
        const int Calls = 48;
        await using var fixture = await ServerFixture.OpenAsync(new LimitOptions { ClientMemoryBytes = Calls * MemoryBudget.CallBytes });
        var held = await LockAsync(fixture);
        var waiters = Enumerable.Range(0, Calls).Select(_ => LockAsync(fixture)).ToList();
        await Eventually.ShouldBeAsync(
            async () => await CountKeysAsync(fixture) + waiters.Count(waiter => waiter.IsCompleted) > Calls, "each waits or has failed");

        (await CountKeysAsync(fixture)).ShouldBeInRange(2, 1 + (Calls / 6));
        await UnlockAsync(fixture, held);
    }

    [Fact]
    public async Task Watch_streams_leave_memory_for_a_keep_alive()
    {
        const int Streams = 8;
        var limits = new LimitOptions { ClientMemoryBytes = 2 * Streams * MemoryBudget.StreamBytes };
        await using var fixture = await ServerFixture.OpenAsync(limits);
        fixture.Node.MissesLeases = true;
        using var idle = await StalledClient.ConnectAsync(fixture.Server.Address);
        for (var i = 0; i <= Streams; i++) await idle.CallAsync(ServerFixture.Watch, []);
        await Eventually.ShouldBeAsync(() => idle.Refused == 1, "the streams have used up their share");

        var reply = await fixture.Client.CallAsync(ServerFixture.LeaseKeepAlive, new LeaseKeepAliveRequest { ID = 7 });

        reply.Code.ShouldBe(0, reply.Message);
    }

    [Fact]
    public async Task A_burst_of_waiters_takes_a_quarter_of_the_pending_requests_and_outlasts_an_overload()
    {
        await using var fixture = await ServerFixture.OpenAsync(new LimitOptions { PendingRequests = 8 });
        fixture.Node.Failure = new QuorumException(QuorumError.Overloaded, "overloaded");
        var calls = Enumerable.Range(0, 10)
            .Select(number => fixture.Client.CallAsync(Service + "Lock", new LockRequest { Name = ByteString.CopyFromUtf8($"{number}") }))
            .ToList();
        await Eventually.ShouldBeAsync(
            () => fixture.Server.Budget.ReservedBytes >= calls.Count * 2 * MemoryBudget.CallBytes && fixture.Node.Proposals >= 2,
            "all calls have arrived");
        fixture.Node.BlocksRequests = true;
        fixture.Node.Failure = null;
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting >= 2, "the requests are retried");

        fixture.Node.Waiting.ShouldBe(2);
        fixture.Node.Release();
        (await Task.WhenAll(calls).InTime()).ShouldAllBe(reply => reply.Code == 0);
    }

    private static Task<long> GrantAsync(ServerFixture fixture) => new QuorumLeases(fixture.Node).GrantAsync(TimeSpan.FromMinutes(10));

    private static async Task<WireReply> LockAsync(ServerFixture fixture) =>
        await fixture.Client.CallAsync(Service + "Lock", new LockRequest { Name = s_name, Lease = await GrantAsync(fixture) });

    private static async Task UnlockAsync(ServerFixture fixture, WireReply held)
    {
        var request = new UnlockRequest { Key = held.Read(LockResponse.Parser).Key };
        (await fixture.Client.CallAsync(Service + "Unlock", request)).Code.ShouldBe(0);
    }

    private static async Task<int> CountKeysAsync(ServerFixture fixture) =>
        (await new QuorumStore(fixture.Node).RangeAsync(StoreRange.StartingWith("job/"))).Entries.Count;
}
