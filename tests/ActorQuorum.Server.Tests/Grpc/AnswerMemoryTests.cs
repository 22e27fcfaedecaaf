using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Server.Http;
using ActorQuorum.StateMachine.Requests;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Tests.Grpc;

/// <summary>A small request can have a large answer, which stays in memory until the client has read it.</summary>
public sealed class AnswerMemoryTests
{
    private const int ValueBytes = 1_000_000;
    private const int BudgetBytes = 16 << 20;
    private static readonly ByteString s_key = ByteString.CopyFromUtf8("election/large");
    private static readonly byte[] s_large = WireClient.Frame(new RangeRequest { Key = s_key });
    private readonly ManualTime _time = new();

    [Fact]
    public async Task Unread_answers_stay_within_the_budget_and_other_clients_are_served()
    {
        const int Calls = 300;
        await using var rig = await OpenAsync();
        using var stalled = await StalledClient.ConnectAsync(rig.Server.Address);

        // Twelve responses fit, because a quarter of the budget is reserved for small requests. These calls go first, because the
        // combined overhead of all the calls could otherwise crowd out one response.
        const int Answers = 12;
        for (var i = 0; i < Answers; i++) await stalled.CallAsync(ServerRig.Range, s_large);
        await Eventually.ShouldBeAsync(() => rig.Server.Budget.TakenBytes > Answers * ValueBytes, "the first answers wait");
        for (var i = Answers; i < Calls; i++) await stalled.CallAsync(ServerRig.Range, s_large);
        await Eventually.ShouldBeAsync(() => stalled.Refused == Calls - Answers, "all other calls are refused");
        rig.Server.Budget.TakenBytes.ShouldBeInRange(Answers * ValueBytes, BudgetBytes);
        (await rig.Client.CallAsync(ServerRig.Put, new PutRequest { Key = ByteString.CopyFromUtf8("small") })).Code.ShouldBe(0);
        (await rig.Client.CallAsync(ServerRig.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("small") })).Code.ShouldBe(0);
        var refused = await rig.Client.SendAsync(ServerRig.Range, s_large);
        (refused.Code, refused.Message).ShouldBe((8, Refusal.NoMemory.Error));

        stalled.Dispose();
        await Eventually.ShouldBeAsync(() => rig.Server.Budget.TakenBytes == 0, "the memory is returned");
        (await rig.Client.SendAsync(ServerRig.Range, s_large)).Code.ShouldBe(0);
    }

    [Fact]
    public async Task Idle_streams_leave_memory_for_other_calls()
    {
        const int Streams = 128;
        await using var rig = await ServerRig.OpenAsync(new LimitOptions { ClientMemoryBytes = Streams * MemoryBudget.CallBytes }, _time);
        using var idle = await StalledClient.ConnectAsync(rig.Server.Address);

        for (var i = 0; i < Streams; i++) await idle.CallAsync(ServerRig.Watch, []);

        await Eventually.ShouldBeAsync(() => idle.Refused == Streams * 3 / 4, "the streams get a quarter of the budget");
        (await rig.Client.CallAsync(ServerRig.Put, new PutRequest { Key = ByteString.CopyFromUtf8("small") })).Code.ShouldBe(0);
    }

    [Theory]
    [InlineData(ServerRig.Range)]
    [InlineData("/v3electionpb.Election/Leader")]
    [InlineData("/v3electionpb.Election/Observe")]
    public async Task A_client_that_stops_reading_an_answer_is_disconnected(string method)
    {
        await using var rig = await OpenAsync();
        using var stalled = await StalledClient.ConnectAsync(rig.Server.Address);
        var election = new LeaderRequest { Name = ByteString.CopyFromUtf8("election") };
        await stalled.CallAsync(method, method == ServerRig.Range ? s_large : WireClient.Frame(election));
        await Eventually.ShouldBeAsync(() => rig.Server.Budget.TakenBytes > ValueBytes, "the answer waits");
        await Eventually.ShouldBeAsync(
            () =>
            {
                // The timer may not have started yet.
                _time.Advance(SlowClientGuard.Timeout);
                return stalled.Reset == 1;
            },
            "the call is ended");
        await Eventually.ShouldBeAsync(() => rig.Server.Budget.TakenBytes == 0, "the memory is returned");
    }

    [Fact]
    public async Task A_client_that_reads_slowly_gets_the_whole_answer()
    {
        await using var rig = await OpenAsync();
        using var slow = await StalledClient.ConnectAsync(rig.Server.Address);
        await slow.CallAsync(ServerRig.Range, s_large);
        await Eventually.ShouldBeAsync(() => rig.Server.Budget.TakenBytes > ValueBytes, "the answer waits");
        while (slow.Received < ValueBytes)
        {
            await Eventually.ShouldBeAsync(() => _time.Waiting.Contains(SlowClientGuard.Timeout), "the server waits for the client");
            _time.Advance(SlowClientGuard.Timeout - TimeSpan.FromSeconds(1));
            var received = slow.Received;
            await slow.OpenWindowAsync(stream: 1, sizeBytes: 64 << 10);
            await Eventually.ShouldBeAsync(() => slow.Received >= Math.Min(received + (64 << 10), ValueBytes), "the next chunk arrives");
        }

        await Eventually.ShouldBeAsync(() => rig.Server.Budget.TakenBytes == 0, "the memory is returned");
        slow.Reset.ShouldBe(0);
    }

    [Fact]
    public async Task A_large_event_arrives_completely()
    {
        await using var rig = await OpenAsync();
        var request = new WatchRequest { CreateRequest = new() { Key = s_key, StartRevision = 2 } };
        await using var answers = await rig.Client.OpenAsync(ServerRig.Watch, request);
        (await WireClient.ReadAsync(answers, WatchResponse.Parser)).Created.ShouldBeTrue();
        (await WireClient.ReadAsync(answers, WatchResponse.Parser)).Events.Single().Kv.Value.Length.ShouldBe(ValueBytes);
        await Eventually.ShouldBeAsync(
            () => rig.Server.Budget.TakenBytes < 2 * MemoryBudget.CallBytes, "only the stream and its watch need memory");
    }

    [Theory]
    [InlineData(
        65 << 20, 8, "actorquorum: the answer of 68157440 bytes exceeds the JSON limit of 67108864 bytes; set a limit, or use gRPC")]
    [InlineData(
        20_000, 14,
        "actorquorum: the request took effect, but there is no memory for its answer (limits.client-memory); read the keys instead")]
    public void An_answer_that_is_too_large_for_json_is_refused_before_it_is_converted(int sizeBytes, int code, string error)
    {
        var budget = new MemoryBudget(limitBytes: 50_000);
        var call = new GatewayCallContext(new DefaultHttpContext(), ServerRig.Range, DateTime.MaxValue, CancellationToken.None);
        var refused = Should.Throw<RpcException>(() => new AnswerMemory(budget).Reserve(sizeBytes, call, Refusal.AnswerLost));
        ((int)refused.StatusCode, refused.Status.Detail, budget.TakenBytes).ShouldBe((code, error, 0));
    }

    private async Task<ServerRig> OpenAsync()
    {
        var rig = await ServerRig.OpenAsync(new LimitOptions { ClientMemoryBytes = BudgetBytes }, _time);
        var put = new PutRequest { Key = s_key, Value = ByteString.CopyFrom(new byte[ValueBytes]) };
        (await rig.Client.CallAsync(ServerRig.Put, put)).Code.ShouldBe(0);
        return rig;
    }
}
