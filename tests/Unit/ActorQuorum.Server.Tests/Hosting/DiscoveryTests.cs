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

    [Fact]
    public async Task A_change_of_one_service_neither_reads_nor_resolves_the_others_again()
    {
        await using var served = await ServedNode.StartAsync();
        await using var app = await StartShopAsync(served.Connection, s_lasting);
        await WaitForAsync(app, "http://shop", app.Urls.Single());
        var (known, store) = (app.Get<QuorumEndpointProviderFactory>(), app.Get<QuorumStore>());
        var replicas = known.ListReplicas("shop");
        var resolved = await app.Get<ServiceEndpointResolver>().GetEndpointsAsync("http://shop", default);

        await store.PutAsync("services/other/1", app.Urls.Single());
        await Eventually.ShouldBeAsync(() => known.ListReplicas("other").Count == 1, "the new service is known");
        await store.DeleteAsync("services/other/1");
        await Eventually.ShouldBeAsync(() => known.ListReplicas("other").Count == 0, "the service has left");

        known.ListReplicas("shop").ShouldBeSameAs(replicas);
        resolved.ChangeToken.HasChanged.ShouldBeFalse();
    }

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


    private static Task<WebApplication> StartShopAsync(string connection, QuorumRegistrationOptions options, string name = "shop") =>
        Replica.StartAsync(connection, builder => builder.Services.AddQuorumRegistration(name, options).AddQuorumDiscovery()
            .ConfigureHttpClientDefaults(http => http.UseSocketsHttpHandler((sockets, _) => sockets.UseProxy = false)));

    private static Task<string> CallAsync(HttpClient http, string url) => http.GetStringAsync(new Uri(url)).InTime();

    private static Task WaitForAsync(WebApplication app, string name, params string[] urls) => Eventually.ShouldBeAsync(
        async () => (await app.Get<ServiceEndpointResolver>().GetEndpointsAsync(name, default)).Endpoints
            .Select(endpoint => $"{endpoint.EndPoint}".TrimEnd('/')).Order().SequenceEqual(urls.Order()),
        $"{name} has {string.Join(", ", urls)}");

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
