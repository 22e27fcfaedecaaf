using System.Net;
using System.Net.Sockets;
using ActorQuorum.AspNetCore.Discovery;
using ActorQuorum.Client.Transport;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary>A name is only called while it has a replica, because it would otherwise go to DNS.</summary>
public sealed class DiscoveryTests
{
    private static readonly StoreRange s_shops = StoreRange.StartingWith("services/shop/");
    private static readonly QuorumRegistrationOptions s_lasting = new() { TimeToLive = TimeSpan.FromHours(1), LeaveDelay = TimeSpan.Zero };

    [Fact]
    public void The_factory_of_HTTP_clients_needs_no_logger_so_that_a_logger_can_use_it()
    {
        using var services = new ServiceCollection().AddQuorumClient(Loopback.FreeAddress()).AddQuorumDiscovery()
            .AddSingleton<ILoggerProvider>(_ => throw new InvalidOperationException("A logger was created."))
            .BuildServiceProvider();

        Should.NotThrow(services.GetRequiredService<IHttpClientFactory>);
    }

    [Fact]
    public async Task A_replica_is_called_in_turn_and_still_serves_when_it_has_left()
    {
        await using var served = await ServedNode.StartAsync();
        await using var staying = await StartShopAsync(served.Connection, s_lasting);
        await using var leaving = await StartShopAsync(served.Connection, s_lasting with { LeaveDelay = TimeSpan.FromHours(1) });
        await WaitForAsync(staying, "http://shop", staying.Urls.Single(), leaving.Urls.Single());
        using var http = staying.Get<IHttpClientFactory>().CreateClient();
        new[] { await CallAsync(http, "http://shop"), await CallAsync(http, "http://shop") }
            .ShouldBe([staying.Urls.Single(), leaving.Urls.Single()], ignoreOrder: true);
        using var patience = new CancellationTokenSource();

        var stopping = leaving.StopAsync(patience.Token);

        await WaitForAsync(staying, "http://shop", staying.Urls.Single());
        (await CallAsync(http, leaving.Urls.Single())).ShouldBe(leaving.Urls.Single());
        await patience.CancelAsync();
        await stopping.InTime();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replica_returns_after_its_lease_or_its_key_is_lost(bool isEmbedded)
    {
        await using var served = await ServedNode.StartAsync();
        await using var app = await StartShopAsync(isEmbedded ? Replica.Embedded : served.Connection, s_lasting);
        var store = app.Get<QuorumStore>();

        var first = await WaitForLeaseAsync(other: 0);
        await store.Leases.RevokeAsync(first).InTime();
        var second = await WaitForLeaseAsync(first);
        await store.DeleteAsync(s_shops).InTime();
        await WaitForLeaseAsync(second);

        await WaitForAsync(app, "http://shop", app.Urls.Single());
        await app.StopAsync().InTime();

        async Task<long> WaitForLeaseAsync(long other)
        {
            var lease = 0L;
            await Eventually.ShouldBeAsync(
                async () => (lease = (await store.RangeAsync(s_shops)).Entries is [var own] ? own.Lease : other) != other,
                "it is registered");
            return lease;
        }
    }

    [Fact]
    public async Task A_scheme_and_an_endpoint_name_select_addresses_and_gRPC_uses_them()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("services/shop/1", "http://127.0.0.1:1/ https://127.0.0.1:2/ nonsense /path").InTime();
        await served.Store.PutAsync("services/_grpc.shop/1", $"http://{served.Address}/").InTime();
        await using var app = await StartShopAsync(served.Connection, s_lasting, name: "caller");

        await WaitForAsync(app, "https+http://shop", "https://127.0.0.1:2");
        await WaitForAsync(app, "http://_grpc.shop", $"http://{served.Address}");
        using var channel = GrpcChannel.ForAddress(
            "http://_grpc.shop", new() { HttpHandler = app.Get<IHttpMessageHandlerFactory>().CreateHandler() });
        var status = await channel.CreateCallInvoker().AsyncUnaryCall(EtcdMethods.Status, null, default, new()).ResponseAsync.InTime();

        status.Header.ClusterId.ShouldBe(served.Node.Status.ClusterId);
    }

    [Fact]
    public async Task A_retry_goes_to_another_replica()
    {
        await using var served = await ServedNode.StartAsync();
        var crashed = $"http://{Loopback.FreeAddress()}";
        await served.Store.PutAsync("services/shop/crashed", crashed).InTime();
        await using var app = await Replica.StartAsync(served.Connection, builder => builder.Services
            .AddQuorumRegistration("shop", s_lasting).AddQuorumDiscovery().AddHttpClient("retrying")
            .UseSocketsHttpHandler((sockets, _) => sockets.UseProxy = false).AddHttpMessageHandler(() => new OneRetry()));
        await WaitForAsync(app, "http://shop", crashed, app.Urls.Single());
        using var http = app.Get<IHttpClientFactory>().CreateClient("retrying");

        for (var i = 0; i < 3; i++) (await CallAsync(http, "http://shop")).ShouldBe(app.Urls.Single());
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_request_passes_over_a_replica_that_refuses_but_is_not_repeated_after_a_redirect()
    {
        await using var served = await ServedNode.StartAsync();
        var crashed = $"http://{Loopback.FreeAddress()}";
        await served.Store.PutAsync("services/shop/crashed", crashed).InTime();
        await using var app = await StartShopAsync(served.Connection, s_lasting);
        var orders = 0;
        app.MapPost("/order", () => Microsoft.AspNetCore.Http.Results.Redirect($"{crashed}/{++orders}"));
        await WaitForAsync(app, "http://shop", crashed, app.Urls.Single());
        using var http = app.Get<IHttpClientFactory>().CreateClient();

        for (var i = 0; i < 3; i++) (await CallAsync(http, "http://shop")).ShouldBe(app.Urls.Single());
        await Should.ThrowAsync<HttpRequestException>(http.PostAsync(new Uri("http://shop/order"), null));

        orders.ShouldBe(1);
    }

    /// <summary>A listener whose queue is full drops all handshakes. The connections in its queue stay open, and get no answer.</summary>
    [Theory]
    [Trait("Length", "medium")]
    [InlineData("GET")]
    [InlineData("POST")]
    public async Task A_request_passes_over_a_machine_that_is_gone(string method)
    {
        using var gone = new TcpListener(IPAddress.Loopback, 0);
        using var queued = new TcpClient();
        gone.Start(backlog: 0);
        if (method == "POST") await queued.ConnectAsync((IPEndPoint)gone.LocalEndpoint);
        var url = $"http://{gone.LocalEndpoint}";
        if (!OperatingSystem.IsLinux()) gone.Stop();
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("services/shop/gone", url).InTime();
        await using var app = await StartShopAsync(served.Connection, s_lasting);
        var calls = 0;
        app.Map("/count", () => ++calls);
        await WaitForAsync(app, "http://shop", url, app.Urls.Single());
        using var http = app.Get<IHttpClientFactory>().CreateClient();

        for (var i = 0; i < 6; i++) (await http.SendAsync(new(new(method), "http://shop/count")).InTime()).EnsureSuccessStatusCode();

        calls.ShouldBe(6);
    }

    [Fact]
    public async Task A_POST_without_a_body_is_not_repeated_if_its_replica_crashes_after_reading_it()
    {
        using var crashing = new TcpListener(IPAddress.Loopback, 0);
        crashing.Start();
        var url = $"http://{crashing.LocalEndpoint}";
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("services/shop/crashing", url).InTime();
        await using var app = await StartShopAsync(served.Connection, s_lasting);
        await WaitForAsync(app, "http://shop", url, app.Urls.Single());
        using var http = app.Get<IHttpClientFactory>().CreateClient();

        var posting = Task.Run(async () =>
        {
            for (var i = 0; i < 2; i++) await http.PostAsync(new Uri("http://shop/order"), null);
        });
        using (var connection = await crashing.AcceptSocketAsync().InTime())
        {
            await connection.ReceiveAsync(new byte[4096]);
            crashing.Stop();
        }

        await Should.ThrowAsync<HttpRequestException>(posting);
    }

    [Theory]
    [InlineData("404", 2)]
    [InlineData("404", 1)]
    [InlineData("401", 2)]
    [InlineData("500", 1)]
    [InlineData("gRPC", 2)]
    [InlineData("every other call", 2)]
    public async Task A_replica_that_fails_quickly_gets_no_more_than_its_share(string failure, int silentReplicas)
    {
        var calls = await CountCallsAsync(silentReplicas, number => failure switch
        {
            "gRPC" => new() { Headers = { { "grpc-status", "12" } } },
            "every other call" => new(number % 2 == 1 ? HttpStatusCode.NotFound : HttpStatusCode.OK),
            _ => new(Enum.Parse<HttpStatusCode>(failure)),
        });

        calls[0].ShouldBeInRange(15, 21, $"the calls of each replica: {string.Join(", ", calls)}");
    }

    [Fact]
    public async Task A_silent_replica_is_still_avoided_while_another_one_returns_errors() =>
        (await CountCallsAsync(silentReplicas: 1, _ => new(HttpStatusCode.NotFound)))[1].ShouldBe(0);

    [Fact]
    public async Task The_list_is_read_before_the_first_call()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var before = fixture.Node.Requests;
        await using var app = await Replica.StartAsync(fixture.Server.Address, builder => builder.Services.AddQuorumDiscovery());
        await Eventually.ShouldBeAsync(() => fixture.Node.Requests > before, "the host reads the replicas");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_registration_can_follow_the_health_of_its_replica()
    {
        await using var served = await ServedNode.StartAsync();
        var status = HealthStatus.Degraded;
        await using var app = await Replica.StartAsync(served.Connection, builder => builder.Services
            .AddQuorumRegistration("shop", s_lasting with { HealthChecks = check => check.Name == "own" })
            .AddHealthChecks().AddCheck("own", () => new(status)).AddCheck("other", () => HealthCheckResult.Unhealthy()));

        await WaitForCountAsync(1);
        status = HealthStatus.Unhealthy;
        await WaitForCountAsync(0);
        status = HealthStatus.Healthy;
        await WaitForCountAsync(1);

        Task WaitForCountAsync(int count) =>
            Eventually.ShouldBeAsync(async () => (await served.Store.RangeAsync(s_shops)).Count == count, $"{count} replicas are listed");
    }

    [Theory]
    [InlineData("http://[::]:80", null, null)]
    [InlineData("http://0.0.0.0:80", "shop-1.example", "http://shop-1.example/")]
    [InlineData("https://[::1]:5001", null, "https://[::1]:5001/")]
    public void A_replica_never_registers_a_wildcard(string listening, string? host, string? expected)
    {
        var socket = $"http://unix:/{(OperatingSystem.IsWindows() ? "c:/" : "")}run/shop.sock";
        var address = OwnAddresses.Select(new() { Host = host }, [listening, socket]).ShouldHaveSingleItem();

        if (expected is not null) address.AbsoluteUri.ShouldBe(expected);
        else IPAddress.Parse(address.DnsSafeHost).ShouldNotBeOneOf(IPAddress.Any, IPAddress.IPv6Any);
    }

    [Fact]
    public async Task An_occasional_404_does_not_send_calls_to_silent_replicas() =>
        (await CountCallsAsync(silentReplicas: 2, call => new(call % 5 == 0 ? HttpStatusCode.NotFound : HttpStatusCode.OK)))
            .ShouldBe([60, 0, 0]);

    [Fact]
    public async Task A_replica_that_fails_on_one_slow_route_does_not_get_the_calls_of_those_that_serve_it() =>
        (await CountCallsAsync(silentReplicas: 2, call => new(call % 4 == 1 ? HttpStatusCode.NotFound : HttpStatusCode.OK), areSlow: true))
            .First().ShouldBeInRange(20, 21);

    [Theory]
    [InlineData(HttpStatusCode.InternalServerError, 5, false)]
    [InlineData(HttpStatusCode.NotFound, 1, false)]
    [InlineData(HttpStatusCode.NotFound, 5, true)]
    public async Task One_silent_replica_is_avoided_although_all_others_return_errors(HttpStatusCode error, int every, bool areSlow) =>
        (await CountCallsAsync(silentReplicas: 1, call => new(call % every == 0 ? error : HttpStatusCode.OK), areSlow, failsLast: true))
            .ShouldBe([30, 0, 30]);

    [Fact]
    public async Task A_silent_replica_keeps_its_share_if_all_others_return_only_server_errors() =>
        (await CountCallsAsync(silentReplicas: 1, _ => new(HttpStatusCode.InternalServerError), failsLast: true))[1]
            .ShouldBeInRange(19, 21);

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 10)]
    public async Task A_timeout_does_not_send_all_calls_to_a_replica_that_returns_only_server_errors(bool timesOut, int seconds) =>
        (await CountCallsAsync(
            silentReplicas: 2, _ => new(HttpStatusCode.ServiceUnavailable), timesOut: timesOut, silence: TimeSpan.FromSeconds(seconds)))
            .First().ShouldBeInRange(20, 21);

    [Theory]
    [InlineData("14", 20)] // UNAVAILABLE
    [InlineData("2", 20)] // UNKNOWN, for an exception in the service
    [InlineData("5", 60)] // NOT_FOUND
    public async Task A_timeout_sends_all_calls_to_a_gRPC_replica_only_if_its_errors_are_the_callers(string status, int calls) =>
        (await CountCallsAsync(silentReplicas: 2, _ => new() { Headers = { { "grpc-status", status } } }, timesOut: true))
            .First().ShouldBeInRange(calls, calls + 1);

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 2)]
    [InlineData(false, 8)]
    public async Task Hung_replicas_are_avoided_while_an_overloaded_one_still_serves_some_calls(bool isGrpc, int servesEvery) =>
        (await CountCallsAsync(silentReplicas: 2, timesOut: true, respond: call => call % servesEvery == 1 ? new()
            : isGrpc ? new() { Headers = { { "grpc-status", "14" } } }
            : new(HttpStatusCode.ServiceUnavailable))).ShouldBe([60, 0, 0]);

    [Fact]
    public async Task Replicas_whose_callers_have_timed_out_are_avoided_although_the_other_one_returns_errors() =>
        (await CountCallsAsync(silentReplicas: 2, _ => new(HttpStatusCode.NotFound), timesOut: true)).ShouldBe([60, 0, 0]);

    [Theory]
    [InlineData(9, 20)]
    [InlineData(10, 60)]
    public async Task Replicas_that_stay_silent_for_ten_seconds_are_avoided_although_the_other_one_returns_errors(int seconds, int calls) =>
        (await CountCallsAsync(silentReplicas: 2, _ => new(HttpStatusCode.NotFound), silence: TimeSpan.FromSeconds(seconds)))
            .First().ShouldBeInRange(calls, calls + 1);

    /// <summary>
    /// Makes 60 calls to three fake replicas. The first responds as given, and the next ones count as silent. With
    /// <paramref name="failsLast"/>, the last responds as the first does two calls later. With <paramref name="timesOut"/>, a call to each
    /// is cancelled first.
    /// </summary>
    private static async Task<int[]> CountCallsAsync(
        int silentReplicas, Func<int, HttpResponseMessage> respond, bool areSlow = false, bool failsLast = false, bool timesOut = false,
        TimeSpan silence = default)
    {
        string[] urls = [.. Enumerable.Range(0, 3).Select(_ => $"http://{Loopback.FreeAddress()}")];
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("services/shop/all", string.Join(' ', urls)).InTime();
        await using var app = await Replica.StartAsync(served.Connection, builder => builder.Services.AddQuorumDiscovery());
        await WaitForAsync(app, "http://shop", urls);
        var calls = new int[3];
        var time = new ManualTime();
        time.Advance(TimeSpan.FromHours(1));
        var reachability = new ReplicaHealthTable { Time = time };
        CancellationTokenSource? timeout = null;
        using var resolver = ReplicaHandler.CreateResolver(app.Get<IServiceDiscoveryHttpMessageHandlerFactory>());
        using var http = new HttpClient(new ReplicaHandler(new(resolver), reachability, app.Services)
        {
            InnerHandler = new FakeReplicas(url =>
            {
                var index = Array.IndexOf(urls, url.GetLeftPart(UriPartial.Authority));
                if (timeout is not null)
                {
                    if (index > 0) reachability.Of(url).MarkSuspect(isUnreachable: false);
                    timeout.Cancel();
                    throw new OperationCanceledException();
                }

                calls[index]++;
                return index == 0 || (index == 2 && failsLast) ? respond(calls[index] + index) : new();
            }),
        });
        foreach (var _ in timesOut ? urls : [])
        {
            using (timeout = new())
                await Should.ThrowAsync<OperationCanceledException>(() => http.GetAsync(new Uri("http://shop"), timeout.Token));
        }

        timeout = null;
        foreach (var url in areSlow ? urls.Skip(1) : [])
        {
            using var lateResponse = new HttpResponseMessage();
            reachability.Of(new(url)).MarkSuspect(isUnreachable: false);
            reachability.Of(new(url)).OnResponse(lateResponse);
        }

        MarkSilent();
        time.Advance(silence);
        for (var i = 0; i < 60; i++)
        {
            MarkSilent();
            (await http.GetAsync(new Uri("http://shop")).InTime()).Dispose();
        }

        return calls;

        void MarkSilent()
        {
            foreach (var url in urls.Skip(1).Take(silentReplicas)) reachability.Of(new(url)).MarkSuspect(isUnreachable: false);
        }
    }

    private static Task<WebApplication> StartShopAsync(string connection, QuorumRegistrationOptions options, string name = "shop") =>
        Replica.StartAsync(connection, builder => builder.Services.AddQuorumRegistration(name, options).AddQuorumDiscovery()
            .ConfigureHttpClientDefaults(http => http.UseSocketsHttpHandler((sockets, _) => sockets.UseProxy = false)));

    private static Task<string> CallAsync(HttpClient http, string url) => http.GetStringAsync(new Uri(url)).InTime();

    private static Task WaitForAsync(WebApplication app, string name, params string[] urls) => Eventually.ShouldBeAsync(
        async () => (await app.Get<ServiceEndpointResolver>().GetEndpointsAsync(name, default)).Endpoints
            .Select(endpoint => $"{endpoint.EndPoint}".TrimEnd('/')).Order().SequenceEqual(urls.Order()),
        $"{name} has {string.Join(", ", urls)}");

    private sealed class FakeReplicas(Func<Uri, HttpResponseMessage> respond) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(respond(request.RequestUri!));
    }

    private sealed class OneRetry : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return await base.SendAsync(request, cancellationToken);
            }
            catch (HttpRequestException)
            {
                return await base.SendAsync(request, cancellationToken);
            }
        }
    }
}
