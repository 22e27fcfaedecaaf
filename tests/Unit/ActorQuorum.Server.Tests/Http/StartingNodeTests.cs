using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Health.V1;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Server.Tests.Http;

/// <summary>A restarted node whose replay stops at a gate until the test lets it go on.</summary>
public sealed class StartingNodeTests : IDisposable
{
    private const string Progress = "n1 is starting: it has replayed ";

    private readonly ApplyGate _gate = new();
    private readonly NodeOptions _options = new()
    {
        Name = "n1", ClusterName = "start", Members = [new("n1", Loopback.FreeAddress(), Loopback.FreeAddress())],
        DataDirectory = Directory.CreateTempSubdirectory("actorquorum-").FullName,
    };

    private string Address => _options.Members[0].ClientAddress;

    public void Dispose()
    {
        _gate.Dispose();
        Directory.Delete(_options.DataDirectory, recursive: true);
    }

    [Fact]
    public async Task The_start_of_a_node_returns_after_the_replay()
    {
        await WriteLogAsync();
        var start = QuorumNode.StartAsync(_options, _gate.Install);
        await _gate.Reached.InTime();
        var hasReturnedEarly = start.IsCompleted;
        _gate.Open();

        await using var node = await start.InTime();
        hasReturnedEarly.ShouldBeFalse();
        (await node.Store.GetAsync("last", Consistency.Serializable)).ShouldNotBeNull();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task During_the_replay_a_host_has_not_started_and_probes_and_errors_give_the_progress()
    {
        await WriteLogAsync();
        LimitOptions limits = new() { RequestTimeout = TimeSpan.FromMilliseconds(200) };
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddActorQuorum(_options with { Limits = limits }, _gate.Install).AddHealthChecks().AddActorQuorum();
        using var host = builder.Build();
        var node = host.Services.GetRequiredService<QuorumNode>();
        var start = host.StartAsync();
        await using var server = await ServerFixture.StartAsync(node, Address, limits);
        try
        {
            await _gate.Reached.InTime();
            await Eventually.ShouldBeAsync(
                () => node.Status.Problems is [var only] && only.Description.StartsWith(Progress, StringComparison.Ordinal), "it replays");

            await ShouldReportAsync(Progress);
            (await Should.ThrowAsync<QuorumException>(() => node.Store.GetAsync("last"))).Message.ShouldStartWith(Progress);
            var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            report.Status.ShouldBe(HealthStatus.Unhealthy);
            report.Entries["actorquorum"].Description.ShouldStartWith(Progress);
            start.IsCompleted.ShouldBeFalse();
        }
        finally
        {
            _gate.Open();
        }

        await start.InTime();
        (await node.Store.GetAsync("last", Consistency.Serializable)).ShouldNotBeNull();
        (await node.Store.GetAsync("refused", Consistency.Serializable)).ShouldBeNull();
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_starting_node_answers_no_request_for_keys_before_it_has_caught_up()
    {
        await using var fixture = await ServerFixture.OpenAsync(new() { RequestTimeout = Eventually.Deadline });
        var key = ByteString.CopyFrom(1);
        (fixture.Node.Starting, fixture.Node.BlocksLinearizableQueries) = (Progress, true);

        var put = fixture.Client.CallAsync(ServerFixture.Put, new PutRequest { Key = key });
        var read = fixture.Client.CallAsync(ServerFixture.Range, new RangeRequest { Key = key, Serializable = true });
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 2, "both calls wait");
        fixture.Node.Requests.ShouldBe(0);

        fixture.Node.Starting = null;
        fixture.Node.Release();
        (await read).Code.ShouldBe(0);
        (await put).Code.ShouldBe(0);
    }

    [Fact]
    public async Task While_a_node_loads_its_data_its_port_gives_the_progress_and_is_free_afterwards()
    {
        const string Loading = "n1 is starting: it has loaded 40% of its snapshot (9 MiB).";
        await using (var opening = new StartupPlaceholderServer(() => Loading))
        {
            await opening.ListenAsync(_options, default);
            await ShouldReportAsync(Loading);
            using var browser = new JsonClient(Address);
            (await browser.GetAsync("/")).Body.ShouldBe(Loading + "\n");
        }

        await using var server = await ServerFixture.StartAsync(new FakeNode(), Address);
        using var client = new JsonClient(Address);
        (await client.GetAsync("/readyz")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task While_a_node_loads_its_data_a_write_of_the_Go_client_gets_the_error_that_it_retries()
    {
        await using var opening = new StartupPlaceholderServer(() => Progress);
        await opening.ListenAsync(_options, default);
        using var wire = new WireClient(Address) { UserAgent = "grpc-go/1.59.0" };

        var put = await wire.CallAsync(ServerFixture.Put, new PutRequest());
        var range = await wire.CallAsync(ServerFixture.Range, new RangeRequest());

        (put.Code, Uri.UnescapeDataString(put.Message!)).ShouldBe((14, "there is no connection available"));
        Uri.UnescapeDataString(range.Message!).ShouldContain(Progress);
    }

    private async Task ShouldReportAsync(string progress)
    {
        using var http = new JsonClient(Address);
        (await http.GetAsync("/livez")).Status.ShouldBe(200);
        (await http.GetAsync("/health?serializable=true")).Status.ShouldBe(200);
        foreach (var reply in new[]
        {
            await http.GetAsync("/readyz"), await http.GetAsync("/health"), await http.PostAsync("/v3/kv/range", """{"key":"YQ=="}"""),
        })
        {
            reply.Status.ShouldBe(503);
            reply.Body.ShouldContain(progress);
        }

        using var wire = new WireClient(Address);
        (await wire.CallAsync("/grpc.health.v1.Health/Check", new HealthCheckRequest { Service = "liveness" }))
            .Read(HealthCheckResponse.Parser).Status.ShouldBe(HealthCheckResponse.Types.ServingStatus.Serving);
        var put = await wire.CallAsync(ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8("refused") });
        put.Code.ShouldBe(14);
        Uri.UnescapeDataString(put.Message!).ShouldStartWith($"actorquorum: try again: {progress}");

        using var endpoint = new Endpoint(Address);
        var range = new RangeRequest { Key = ByteString.CopyFromUtf8("last") }.ToByteString();
        var answered = await Should.ThrowAsync<CallFailedException>(() => endpoint.CallAsync(
            (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.Encoded("KV", "Range"), null, options, range),
            TimeSpan.FromMinutes(1)));
        var deadline = new RpcException(new(StatusCode.DeadlineExceeded, ""));
        var cutShort = new CallFailedException(CallFailure.ResponseLost, "no answer in 0.1 s", deadline) { Address = Address };
        ClientGateway.FormatMessage(QuorumError.NoLeader, CallFailedException.Combine([cutShort], earlier: [answered]))
            .ShouldStartWith($"starting: {Address}: actorquorum: try again: {progress}");
    }

    private async Task WriteLogAsync()
    {
        await using var node = await QuorumNode.StartAsync(_options);
        for (var i = 0; i < 5; i++) await node.Store.PutAsync("large", new byte[1 << 20]);
        await ApplyGate.WriteEntryAsync(node);
        await node.Store.PutAsync("last", "");
    }
}
