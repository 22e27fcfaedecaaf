using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Server.Http;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Tests.Grpc;

/// <summary>A small request can have a large answer, which stays in memory until the client has read it.</summary>
public sealed class ResponseMemoryTests
{
    private const int ValueBytes = 1_000_000;
    private const int BudgetBytes = 16 << 20;
    private static readonly ByteString s_key = ByteString.CopyFromUtf8("election/large");
    private static readonly byte[] s_large = WireClient.Frame(new RangeRequest { Key = s_key });
    private readonly ManualTime _time = new();

    [Fact]
    public async Task Unread_answers_stay_within_the_budget_and_give_way_to_other_clients()
    {
        await using var fixture = await OpenAsync();
        using var stalled = await StalledClient.ConnectAsync(fixture.Server.Address);

        // Twelve responses fit, because a quarter of the budget is kept for requests.
        const int Answers = 12;
        for (var i = 0; i < Answers; i++) await stalled.CallAsync(ServerFixture.Range, s_large);
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count(wait => wait == SlowClientGuard.Timeout) == Answers, "the answers wait");
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("other"), Value = ByteString.CopyFrom(new byte[ValueBytes]) };
        (await fixture.Client.CallAsync(ServerFixture.Put, put)).Code.ShouldBe(0);
        // The stalled calls must run out of time before the read tries again, because the clock then stands still.
        _time.Advance(StalledClientTracker.Grace * 3 / 4);
        var reading = fixture.Client.SendAsync(ServerFixture.Range, s_large);
        await Eventually.ShouldBeAsync(() => _time.Waiting.Contains(StalledClientTracker.Grace / 2), "the read waits for memory");
        stalled.Reset.ShouldBe(0);

        _time.Advance(StalledClientTracker.Grace / 4);
        _time.Advance(StalledClientTracker.Grace / 4);

        (await reading.InTime()).Code.ShouldBe(0);
        await Eventually.ShouldBeAsync(() => stalled.Reset == 1, "one stalled call is ended");
        stalled.Dispose();
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory is returned");
    }

    [Fact]
    public async Task Stalled_watches_hold_up_neither_puts_nor_another_watch()
    {
        const int Watches = 100;
        await using var fixture = await OpenAsync();
        using var stalled = await StalledClient.ConnectAsync(fixture.Server.Address);
        var create = new WatchRequest { CreateRequest = new() { Key = s_key, StartRevision = 2 } };

        // One at a time: watches that load their event at the same moment would wait for memory, on a clock that stands still.
        for (var i = 1; i <= Watches; i++)
        {
            await stalled.CallAsync(ServerFixture.Watch, WireClient.Frame(create));
            await Eventually.ShouldBeAsync(() => _time.Waiting.Count(wait => wait == SlowClientGuard.Timeout) == i, $"watch {i} waits");
        }

        var put = new PutRequest { Key = s_key, Value = ByteString.CopyFrom(new byte[ValueBytes]) };
        (await fixture.Client.CallAsync(ServerFixture.Put, put)).Code.ShouldBe(0);
        await using var answers = await fixture.Client.OpenAsync(ServerFixture.Watch, create);
        (await WireClient.ReadAsync(answers, WatchResponse.Parser)).Created.ShouldBeTrue();
        (await WireClient.ReadAsync(answers, WatchResponse.Parser)).Events.Single().Kv.Value.Length.ShouldBe(ValueBytes);

        _time.Advance(SlowClientGuard.Timeout);
        await Eventually.ShouldBeAsync(() => stalled.Reset == Watches, "the stalled streams are ended");
    }

    [Fact]
    public async Task A_client_that_stops_reading_its_keep_alives_is_disconnected()
    {
        await using var fixture = await OpenAsync();
        using var stalled = await StalledClient.ConnectAsync(fixture.Server.Address);
        var keepAlive = WireClient.Frame(new LeaseKeepAliveRequest { ID = 1 });
        fixture.Node.MissesLeases = true;

        await stalled.CallAsync(ServerFixture.LeaseKeepAlive, [.. Enumerable.Repeat(keepAlive, 2000).SelectMany(frame => frame)]);
        await Eventually.ShouldBeAsync(() => _time.Waiting.Contains(SlowClientGuard.Timeout), "the server waits for the client");
        _time.Advance(SlowClientGuard.Timeout);

        await Eventually.ShouldBeAsync(() => stalled.Reset == 1, "the stream is ended");
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory is returned");
    }

    [Fact]
    public async Task An_answer_that_can_never_fit_gets_a_final_error_and_a_write_says_that_it_was_applied()
    {
        await using var fixture = await OpenAsync();
        fixture.Server.Budget.LimitBytes = ValueBytes;

        var read = await fixture.Client.SendAsync(ServerFixture.Range, s_large);
        var write = await fixture.Client.CallAsync(ServerFixture.DeleteRange, new DeleteRangeRequest { Key = s_key, PrevKv = true });

        read.Code.ShouldBe(3);
        read.Message.ShouldNotBeNull().ShouldContain("but this member has memory for 750000; ask for less with limit or keys_only");
        write.Message.ShouldBe(Rejection.ResponseLost.Error);
    }

    [Fact]
    public async Task Json_needs_no_more_memory_than_grpc()
    {
        await using var fixture = await OpenAsync();
        fixture.Server.Budget.LimitBytes = 2 * ValueBytes;

        var reply = await fixture.Json.PostAsync("/v3/kv/range", $$"""{"key":"{{s_key.ToBase64()}}"}""");

        var answer = RangeResponse.Parser.ParseJson(reply.Body);
        (answer.Header.Revision, answer.Kvs.Single().Value.Length, answer.Count).ShouldBe((2, ValueBytes, 1));
    }

    [Fact]
    public async Task Json_with_more_objects_than_fit_into_memory_is_refused_before_it_is_parsed()
    {
        await using var fixture = await OpenAsync();

        var reply = await fixture.Json.PostAsync(
            "/v3/kv/txn", $$"""{"compare":[{{string.Join(',', Enumerable.Repeat("{}", 500_000))}}]}""");

        reply.Status.ShouldBe(400);
        reply.Body.ShouldContain("but this member has memory for");
    }

    [Fact]
    public async Task Idle_streams_leave_memory_for_other_calls()
    {
        const int Streams = 128;
        await using var fixture = await ServerFixture.OpenAsync(
            new LimitOptions { ClientMemoryBytes = Streams * MemoryBudget.CallBytes }, _time);
        using var idle = await StalledClient.ConnectAsync(fixture.Server.Address);

        for (var i = 0; i < Streams; i++) await idle.CallAsync(ServerFixture.Watch, []);

        await Eventually.ShouldBeAsync(() => idle.Refused == Streams * 3 / 4, "the streams get half of the budget");
        (await fixture.Client.CallAsync(ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8("small") })).Code.ShouldBe(0);
    }

    [Theory]
    [InlineData(ServerFixture.Range)]
    [InlineData("/v3electionpb.Election/Leader")]
    [InlineData("/v3electionpb.Election/Observe")]
    public async Task A_client_that_stops_reading_an_answer_is_disconnected(string method)
    {
        await using var fixture = await OpenAsync();
        using var stalled = await StalledClient.ConnectAsync(fixture.Server.Address);
        var election = new LeaderRequest { Name = ByteString.CopyFromUtf8("election") };
        await stalled.CallAsync(method, method == ServerFixture.Range ? s_large : WireClient.Frame(election));
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes > ValueBytes, "the answer waits");
        await Eventually.ShouldBeAsync(
            () =>
            {
                // The timer may not have started yet.
                _time.Advance(SlowClientGuard.Timeout);
                return stalled.Reset == 1;
            },
            "the call is ended");
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory is returned");
    }

    [Fact]
    public async Task A_client_that_reads_slowly_gets_the_whole_answer()
    {
        await using var fixture = await OpenAsync();
        using var slow = await StalledClient.ConnectAsync(fixture.Server.Address);
        await slow.CallAsync(ServerFixture.Range, s_large);
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes > ValueBytes, "the answer waits");
        while (slow.Received < ValueBytes)
        {
            await Eventually.ShouldBeAsync(() => _time.Waiting.Contains(SlowClientGuard.Timeout), "the server waits for the client");
            _time.Advance(SlowClientGuard.Timeout - TimeSpan.FromSeconds(1));
            var received = slow.Received;
            await slow.OpenWindowAsync(stream: 1, sizeBytes: 64 << 10);
            await Eventually.ShouldBeAsync(() => slow.Received >= Math.Min(received + (64 << 10), ValueBytes), "the next chunk arrives");
        }

        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory is returned");
        slow.Reset.ShouldBe(0);
    }

    [Fact]
    public async Task A_large_event_arrives_completely()
    {
        await using var fixture = await OpenAsync();
        var request = new WatchRequest { CreateRequest = new() { Key = s_key, StartRevision = 2 } };
        await using var answers = await fixture.Client.OpenAsync(ServerFixture.Watch, request);
        (await WireClient.ReadAsync(answers, WatchResponse.Parser)).Created.ShouldBeTrue();
        (await WireClient.ReadAsync(answers, WatchResponse.Parser)).Events.Single().Kv.Value.Length.ShouldBe(ValueBytes);
        await Eventually.ShouldBeAsync(
            () => fixture.Server.Budget.ReservedBytes < 2 * MemoryBudget.StreamBytes, "only the stream and its watch need memory");
    }

    [Theory]
    [InlineData(false, 3, "actorquorum: the response has 20000 bytes, but this member can convert only 9375 to JSON; use gRPC")]
    [InlineData(
        true, 14,
        "actorquorum: the request took effect, but there is no memory for its answer (limits.client-memory); read the keys instead")]
    public void A_message_that_is_too_large_for_json_is_refused_before_it_is_converted(bool isWrite, int code, string error)
    {
        var budget = new MemoryBudget(limitBytes: 50_000);
        var call = new HttpCall(new DefaultHttpContext()) { IsJson = true };
        var refused = Should.Throw<RpcException>(
            () => new ResponseMemory(budget, _time).Reserve(20_000, call, isWrite ? Rejection.ResponseLost : Rejection.NoMemory));
        ((int)refused.StatusCode, refused.Status.Detail, budget.ReservedBytes).ShouldBe((code, error, 0));
    }

    private async Task<ServerFixture> OpenAsync()
    {
        var fixture = await ServerFixture.OpenAsync(new LimitOptions { ClientMemoryBytes = BudgetBytes }, _time);
        var put = new PutRequest { Key = s_key, Value = ByteString.CopyFrom(new byte[ValueBytes]) };
        (await fixture.Client.CallAsync(ServerFixture.Put, put)).Code.ShouldBe(0);
        return fixture;
    }
}
