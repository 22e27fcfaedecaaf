using System.Text;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Listening;

[Trait("Row", "RN-8")]
public sealed class SharedPortTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k") };

    [Fact]
    public async Task Both_versions_of_HTTP_share_one_port()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        for (var i = 0; i < 3; i++)
        {
            (await fixture.Client.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
            (await fixture.Json.PostAsync("/v3/kv/range", """{"key":"aw=="}""")).Status.ShouldBe(200);
        }
    }

    [Fact]
    public async Task A_request_that_comes_byte_by_byte_is_answered()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = await RawClient.ConnectAsync(fixture);
        client.NoDelay = true;
        foreach (var letter in "POST /nothing HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray())
        {
            await client.GetStream().WriteAsync(new[] { letter });
        }

        (await RawClient.ReadToEndAsync(client)).ShouldStartWith("HTTP/1.1 404 Not Found\r\n");
    }

    [Fact]
    public async Task An_incomplete_body_is_not_sent_to_the_node_and_its_memory_is_returned()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = await RawClient.ConnectAsync(fixture);
        await client.GetStream().WriteAsync(
            "POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 500\r\n\r\n{\"key\":"u8.ToArray());
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes > 0, "the body is being read");
        client.Dispose();
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "its memory is returned");
        fixture.Node.Requests.ShouldBe(0);
    }

    [Fact]
    public async Task A_connection_without_a_request_is_closed_after_a_timeout()
    {
        await using var port = await RawPort.OpenAsync(maxConnections: 10, timeout: TimeSpan.FromMilliseconds(1));
        using var silent = await port.ConnectAsync();
        using var half = await port.ConnectAsync();
        await half.GetStream().WriteAsync("PRI * HT"u8.ToArray());
        (await RawClient.ReadToEndAsync(silent)).ShouldBe("");
        (await RawClient.ReadToEndAsync(half)).ShouldBe("");
        await Eventually.ShouldBeAsync(() => port.Port.Connections == 0, "both connections are released");
    }

    [Fact]
    public async Task A_connection_without_any_data_is_ignored()
    {
        await using var port = await RawPort.OpenAsync(maxConnections: 10, timeout: s_timeout);
        (await port.ConnectAsync()).Dispose();
        await Eventually.ShouldBeAsync(() => port.Accepted == 1 && port.Port.Connections == 0, "the connection is released");
    }

    [Theory]
    [InlineData("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", true)]
    [InlineData("PRI * HTTP/2.0\r\n", true)]
    [InlineData("PRI * HTTP/1.1\r\n", false)]
    [InlineData("POST ", false)]
    [InlineData("G", false)]
    [InlineData("\u0000", false)]
    public async Task The_first_bytes_decide_the_protocol_and_are_not_consumed(string bytes, bool isHttp2)
    {
        await using var port = await RawPort.OpenAsync(maxConnections: 10, timeout: s_timeout);
        using var client = await port.ConnectAsync();
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(bytes));
        var accepted = await (isHttp2 ? port.Http2 : port.Http1).AcceptAsync().AsTask().WaitAsync(s_timeout);
        var read = await accepted!.Transport.Input.ReadAsync();
        Encoding.ASCII.GetString(read.Buffer.FirstSpan).ShouldBe(bytes);
        accepted.Transport.Input.AdvanceTo(read.Buffer.End);
        await accepted.DisposeAsync();
    }

    [Fact]
    public async Task Stopping_closes_silent_connections()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var silent = await RawClient.ConnectAsync(fixture);
        await Eventually.ShouldBeAsync(() => fixture.Server.Connections == 1, "the connection is accepted");
        await fixture.Server.StopAsync().WaitAsync(s_timeout);
        (await RawClient.ReadToEndAsync(silent)).ShouldBe("");
    }

    [Fact]
    public async Task A_gRPC_call_over_HTTP_1_returns_not_found()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var content = new ByteArrayContent(WireClient.Frame(s_put));
        content.Headers.ContentType = new("application/grpc");
        (await fixture.Json.SendAsync(HttpMethod.Post, ServerFixture.Put, content)).Status.ShouldBe(404);
        fixture.Node.Requests.ShouldBe(0);
    }
}
