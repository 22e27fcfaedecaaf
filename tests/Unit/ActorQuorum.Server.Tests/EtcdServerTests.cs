using System.Net;
using System.Net.Sockets;
using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server.Tests;

[Trait("Row", "RN-7")]
public sealed class EtcdServerTests
{
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k") };

    [Fact]
    public async Task The_error_for_a_port_in_use_says_what_to_do()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var error = await Should.ThrowAsync<IOException>(() => ServerFixture.StartAsync(new FakeNode(), fixture.Server.Address));
        error.Message.ShouldBe(
            $"The client address {fixture.Server.Address} is in use: another program is listening on it. "
            + "Stop it, or change cluster.members.NAME.client.");
    }

    [Theory]
    [InlineData("")]
    [InlineData("2379")]
    [InlineData(":2379")]
    [InlineData("127.0.0.1")]
    [InlineData("127.0.0.1:")]
    [InlineData("127.0.0.1:70000")]
    public async Task An_address_needs_a_host_and_a_port(string address) =>
        await Should.ThrowAsync<ArgumentException>(() => ServerFixture.StartAsync(new FakeNode(), address));

    [Fact]
    public async Task Localhost_resolves_to_the_loopback_address()
    {
        await using var server = await ServerFixture.StartAsync(new FakeNode(), "localhost:0");
        server.Address.ShouldStartWith("127.0.0.1:");
    }

    [Fact]
    public async Task A_local_node_is_served_at_a_free_port()
    {
        var options = NodeOptions.Local();
        await using var node = await QuorumNode.StartAsync(options);
        await using var server = await EtcdServer.StartAsync(node, options, NullLoggerFactory.Instance, CancellationToken.None);
        server.Address.ShouldMatch("^127.0.0.1:[1-9]");
        await node.Store.PutAsync("greeting", "hello");
    }

    [Fact]
    public async Task Stopping_cancels_pending_calls_and_releases_the_port()
    {
        await using var fixture = await ServerFixture.OpenAsync(address: Loopback.FreeAddress());
        using var silent = new TcpClient();
        await silent.ConnectAsync(IPEndPoint.Parse(fixture.Server.Address));
        fixture.Node.BlocksRequests = true;
        var hanging = fixture.Client.CallAsync(ServerFixture.Put, s_put);
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 1, "the call reaches the node");

        await Task.WhenAll(fixture.Server.StopAsync(), fixture.Server.StopAsync()).WaitAsync(TimeSpan.FromSeconds(30));
        await Should.ThrowAsync<HttpRequestException>(() => hanging);
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 0, "the node sees the cancellation");

        await using var next = await ServerFixture.StartAsync(new FakeNode(), fixture.Server.Address);
        next.Address.ShouldBe(fixture.Server.Address);
    }

    [Fact]
    [Trait("Row", "RN-8")]
    public async Task Invalid_bytes_close_their_connection_and_the_server_continues()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var random = new Random(8);
        for (var i = 0; i < 20; i++)
        {
            var garbage = new byte[random.Next(24, 4000)];
            random.NextBytes(garbage);
            await SendRawAsync(fixture, garbage, halfCloses: true);
        }

        // A valid HTTP/2 preface, followed by a frame with an invalid length.
        await SendRawAsync(fixture, [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0xFF, 0xFF, 0xFF, 0, 0, 0, 0, 0, 1], halfCloses: false);
        (await fixture.Client.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
    }

    private static async Task<string> SendRawAsync(ServerFixture fixture, byte[] bytes, bool halfCloses)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(fixture.Server.Address));
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var stream = client.GetStream();
        var answer = new MemoryStream();
        try
        {
            await stream.WriteAsync(bytes, deadline.Token);
            if (halfCloses)
            {
                client.Client.Shutdown(SocketShutdown.Send);
            }

            await stream.CopyToAsync(answer, deadline.Token);
        }
        catch (Exception reset) when (reset is IOException or SocketException)
        {
            // The server may reset the connection instead of closing it.
        }

        return Encoding.ASCII.GetString(answer.ToArray());
    }
}
