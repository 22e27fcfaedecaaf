using System.Net;
using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Listening;
using ActorQuorum.Server.Tests.Http;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server.Tests.Listening;

[Trait("Row", "RN-8")]
public sealed class ConnectionLimitTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k") };

    [Fact]
    public async Task Connections_of_both_protocols_share_one_limit()
    {
        await using var fixture = await ServerFixture.OpenAsync(new LimitOptions { PendingRequests = 2 });
        using var json = new JsonClient(fixture.Server.Address);
        (await fixture.Client.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
        (await json.GetAsync("/version")).Status.ShouldBe(200);
        fixture.Server.Connections.ShouldBe(2);

        (await RequestOnNewConnectionAsync(fixture)).ShouldBe("");
        (await fixture.Client.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);

        json.Dispose();
        await Eventually.ShouldBeAsync(() => fixture.Server.Connections == 1, "one connection has ended");
        using var next = new JsonClient(fixture.Server.Address);
        (await next.GetAsync("/version")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_new_connection_replaces_the_one_that_has_been_silent_for_the_longest_time()
    {
        await using var fixture = await ServerFixture.OpenAsync(new LimitOptions { PendingRequests = 3 });
        (await fixture.Client.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
        using var oldest = await RawClient.ConnectAsync(fixture);
        await Eventually.ShouldBeAsync(() => fixture.Server.Connections == 2, "the connection is accepted");
        using var newest = await RawClient.ConnectAsync(fixture);
        await Eventually.ShouldBeAsync(() => fixture.Server.Connections == 3, "the connection is accepted");

        using var json = new JsonClient(fixture.Server.Address);
        (await json.GetAsync("/version")).Status.ShouldBe(200);
        (await RawClient.ReadToEndAsync(oldest)).ShouldBe("");
        await newest.GetStream().WriteAsync("GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"u8.ToArray());
        (await RawClient.ReadToEndAsync(newest)).ShouldStartWith("HTTP/1.1 200 OK\r\n");
        (await fixture.Client.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
    }

    [Theory]
    [InlineData(8192, 1_048_576, 8192)]
    [InlineData(8192, 4096, 3768)]
    [InlineData(8192, 1024, 728)]
    [InlineData(8192, 256, 8)]
    [InlineData(100, 1024, 100)]
    public void The_connection_limit_leaves_file_descriptors_for_the_node(int configured, int files, int connections) =>
        ConnectionLimit.Find(configured, new(files, () => 200), NullLogger.Instance).ShouldBe(connections);

    [Fact]
    public async Task At_the_limit_a_connection_is_accepted_only_after_another_closes()
    {
        var flood = new ConnectionFlood();
        using var port = new SharedPort(
            flood, tls: null, new(NullLogger.Instance, TimeProvider.System), maxConnections: 5, s_timeout, TimeProvider.System);

        // On a thread of the pool, the port accepts all that it can before it returns.
        await using var http2 = await Task.Run(() => port.BindAsync(new IPEndPoint(IPAddress.Loopback, 0)).AsTask());
        var acceptedCount = flood.Accepted.Count;
        acceptedCount.ShouldBeInRange(6, 10);

        flood.Accepted[0].Close();
        await flood.WaitForAcceptAsync(acceptedCount + 1).WaitAsync(s_timeout);
    }

    private static async Task<string> RequestOnNewConnectionAsync(ServerFixture fixture)
    {
        try
        {
            using var third = await RawClient.ConnectAsync(fixture);
            await third.GetStream().WriteAsync("GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"u8.ToArray());
            return await RawClient.ReadToEndAsync(third);
        }
        catch (Exception reset) when (reset is IOException or SocketException)
        {
            // The server reset the connection before the request was sent.
            return "";
        }
    }
}
