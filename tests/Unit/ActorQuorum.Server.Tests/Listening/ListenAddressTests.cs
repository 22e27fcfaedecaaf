using System.Net;
using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Listening;
using ActorQuorum.Server.Tests.Http;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server.Tests.Listening;

public sealed class ListenAddressTests
{
    private const string OtherMachine = "192.0.2.1:2379";

    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k") };

    [Fact]
    public async Task The_server_listens_on_all_listen_addresses_instead_of_the_advertised_one()
    {
        string[] listen = [.. Enumerable.Repeat("127.0.0.1:0", 8), .. HasIPv6() ? ["[::1]:0"] : Array.Empty<string>()];
        await using var server = await ServerFixture.StartAsync(
            new FakeNode(), OtherMachine, new() { PendingRequests = 4 }, server: new() { ListenAddresses = listen });

        server.Addresses.Distinct().Count().ShouldBe(listen.Length);
        foreach (var address in server.Addresses.Reverse())
        {
            await Eventually.ShouldBeAsync(() => server.Connections == 0, "the previous client is gone");
            using var client = new WireClient(address);
            (await client.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
        }
    }

    [Theory]
    [InlineData("127.0.0.1:1 0.0.0.0:1 [::1]:1", "0.0.0.0:1 [::1]:1")]
    [InlineData("0.0.0.0:1 [::]:1 127.0.0.1:1", "[::]:1")]
    [InlineData("localhost:1 127.0.0.1:1 0.0.0.0:2", "127.0.0.1:1 0.0.0.0:2")]
    public async Task An_address_that_another_one_covers_is_not_bound(string listen, string bound)
    {
        var resolved = await ListenAddress.ResolveAllAsync(
            ListenAddress.ForClients("n1", OtherMachine, listen.Split(' ')), NullLogger.Instance, default);
        resolved.Select(entry => entry.EndPoint.ToString()).ShouldBe(bound.Split(' '));
    }

    [Fact]
    public async Task An_error_names_the_setting_to_change()
    {
        var message = await FailAsync(OtherMachine, new());
        message.ShouldStartWith($"Cannot listen on the client address {OtherMachine}: ");
        message.ShouldContain("set server.listen to a local address, such as \"0.0.0.0:2379\"");
        (await FailAsync("127.0.0.1:0", new() { ListenAddresses = ["127.0.0.1:0", OtherMachine] }))
            .ShouldMatch($"^Cannot listen on the listen address {OtherMachine}: .* Set server.listen to ");
        (await FailAsync("127.0.0.1:0", new() { MonitoringAddresses = [OtherMachine] })).ShouldContain("Set server.monitoring-listen to ");

        static async Task<string> FailAsync(string client, ServerOptions server) =>
            (await Should.ThrowAsync<IOException>(() => ServerFixture.StartAsync(new FakeNode(), client, server: server))).Message;
    }

    [Fact]
    public async Task An_unknown_host_name_is_retried_until_a_limit()
    {
        // The resolver rejects an empty label without asking a name server.
        var (log, address) = (new RecordingLoggers(), ListenAddress.ForClients("n1", "n1..quorum:2391", [])[0]);
        using var cancellation = new CancellationTokenSource();
        var resolving = address.ResolveAsync(log, cancellation.Token);
        await Eventually.ShouldBeAsync(() => log.Has("Cannot listen on n1..quorum yet"), "the wait is logged");
        await cancellation.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(resolving.InTime);

        var error = await Should.ThrowAsync<IOException>(() => (address with { ResolveTimeout = default }).ResolveAsync(log, default));
        error.Message.ShouldMatch("^Cannot listen on the client address n1..quorum:2391 .* server.listen .* cluster.members.n1.client.$");
    }

    [Fact]
    public async Task A_monitoring_address_serves_only_health_and_metrics()
    {
        await using var fixture = await ServerFixture.OpenAsync(
            server: new() { MonitoringAddresses = ["127.0.0.1:0"], AdminAddress = "127.0.0.1:0" });
        using var json = new JsonClient(fixture.Server.MonitoringAddresses[0]);
        using var grpc = new WireClient(fixture.Server.MonitoringAddresses[0]);

        foreach (var path in (string[])["/health", "/livez", "/readyz", "/version", "/metrics"])
            (await json.GetAsync(path)).Status.ShouldBe(200, path);
        (await json.GetAsync("/")).Status.ShouldBe(404);
        (await json.PostAsync("/v3/kv/put", """{"key":"aw=="}""")).Status.ShouldBe(404);
        (await grpc.CallAsync(ServerFixture.Put, s_put)).Http.ShouldBe(HttpStatusCode.NotFound);
    }

    private static bool HasIPv6()
    {
        try
        {
            using var listener = new TcpListener(IPAddress.IPv6Loopback, 0);
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
