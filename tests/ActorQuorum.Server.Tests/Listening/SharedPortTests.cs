using System.Net;
using System.Net.Sockets;
using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.KeyValues.Etcd;
using ActorQuorum.Server.Listening;
using ActorQuorum.Server.Tests.Http;
using Google.Protobuf;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Tests.Listening;

[Trait("Row", "RN-8")]
public sealed class SharedPortTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k") };

    [Fact]
    public async Task Both_versions_of_HTTP_share_one_port()
    {
        await using var rig = await ServerRig.OpenAsync();
        using var json = new JsonClient(rig.Server.Address);
        for (var i = 0; i < 3; i++)
        {
            (await rig.Client.CallAsync(ServerRig.Put, s_put)).Code.ShouldBe(0);
            (await json.PostAsync("/v3/kv/range", """{"key":"aw=="}""")).Status.ShouldBe(200);
        }
    }

    [Fact]
    public async Task A_request_that_comes_byte_by_byte_is_answered()
    {
        await using var rig = await ServerRig.OpenAsync();
        using var client = await ConnectAsync(rig);
        client.NoDelay = true;
        foreach (var letter in "POST /nothing HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray())
        {
            await client.GetStream().WriteAsync(new[] { letter });
        }

        (await ReadToEndAsync(client)).ShouldStartWith("HTTP/1.1 404 Not Found\r\n");
    }

    [Fact]
    public async Task An_incomplete_body_is_not_sent_to_the_node_and_its_memory_is_returned()
    {
        await using var rig = await ServerRig.OpenAsync();
        using var client = await ConnectAsync(rig);
        await client.GetStream().WriteAsync(
            "POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 500\r\n\r\n{\"key\":"u8.ToArray());
        await Eventually.ShouldBeAsync(() => rig.Server.Budget.TakenBytes > 0, "the body is being read");
        client.Dispose();
        await Eventually.ShouldBeAsync(() => rig.Server.Budget.TakenBytes == 0, "its memory is returned");
        rig.Node.Requests.ShouldBe(0);
    }

    [Fact]
    public async Task A_connection_without_a_request_is_closed_after_a_timeout()
    {
        await using var port = await RawPort.OpenAsync(maxConnections: 10, timeout: TimeSpan.FromMilliseconds(1));
        using var silent = await port.ConnectAsync();
        using var half = await port.ConnectAsync();
        await half.GetStream().WriteAsync("PRI * HT"u8.ToArray());
        (await ReadToEndAsync(silent)).ShouldBe("");
        (await ReadToEndAsync(half)).ShouldBe("");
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
    public async Task Connections_of_both_protocols_share_one_limit()
    {
        await using var rig = await ServerRig.OpenAsync(new LimitOptions { PendingRequests = 2 });
        using var json = new JsonClient(rig.Server.Address);
        (await rig.Client.CallAsync(ServerRig.Put, s_put)).Code.ShouldBe(0);
        (await json.GetAsync("/version")).Status.ShouldBe(200);
        rig.Server.Connections.ShouldBe(2);

        (await RequestOnNewConnectionAsync(rig)).ShouldBe("");
        (await rig.Client.CallAsync(ServerRig.Put, s_put)).Code.ShouldBe(0);

        json.Dispose();
        await Eventually.ShouldBeAsync(() => rig.Server.Connections == 1, "one connection has ended");
        using var next = new JsonClient(rig.Server.Address);
        (await next.GetAsync("/version")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_new_connection_replaces_the_one_that_has_been_silent_for_the_longest_time()
    {
        await using var rig = await ServerRig.OpenAsync(new LimitOptions { PendingRequests = 3 });
        (await rig.Client.CallAsync(ServerRig.Put, s_put)).Code.ShouldBe(0);
        using var oldest = await ConnectAsync(rig);
        await Eventually.ShouldBeAsync(() => rig.Server.Connections == 2, "the connection is accepted");
        using var newest = await ConnectAsync(rig);
        await Eventually.ShouldBeAsync(() => rig.Server.Connections == 3, "the connection is accepted");

        using var json = new JsonClient(rig.Server.Address);
        (await json.GetAsync("/version")).Status.ShouldBe(200);
        (await ReadToEndAsync(oldest)).ShouldBe("");
        await newest.GetStream().WriteAsync("GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"u8.ToArray());
        (await ReadToEndAsync(newest)).ShouldStartWith("HTTP/1.1 200 OK\r\n");
        (await rig.Client.CallAsync(ServerRig.Put, s_put)).Code.ShouldBe(0);
    }

    [Theory]
    [InlineData(8192, 1_048_576, 8192)]
    [InlineData(8192, 4096, 3072)]
    [InlineData(8192, 1024, 768)]
    [InlineData(8192, 300, 75)]
    [InlineData(100, 1024, 100)]
    public void The_connection_limit_leaves_file_descriptors_for_the_log(int configured, int files, int connections) =>
        ConnectionLimit.Calculate(configured, files).ShouldBe(connections);

    [Theory]
    [InlineData("Max open files            1024                 524288               files     ", 1024)]
    [InlineData("Max open files            unlimited            unlimited            files     ", null)]
    [InlineData("Max file locks            unlimited            unlimited            locks     ", null)]
    public void The_limit_of_open_files_is_read_from_the_system(string line, int? files) =>
        ConnectionLimit.ReadOpenFiles(["Limit  Soft Limit  Hard Limit  Units", line]).ShouldBe(files);

    [Fact]
    public async Task Stopping_closes_silent_connections()
    {
        await using var rig = await ServerRig.OpenAsync();
        using var silent = await ConnectAsync(rig);
        await Eventually.ShouldBeAsync(() => rig.Server.Connections == 1, "the connection is accepted");
        await rig.Server.StopAsync().WaitAsync(s_timeout);
        (await ReadToEndAsync(silent)).ShouldBe("");
    }

    [Fact]
    public async Task GRPC_over_HTTP_1_is_not_found()
    {
        await using var rig = await ServerRig.OpenAsync();
        using var json = new JsonClient(rig.Server.Address);
        var content = new ByteArrayContent(WireClient.Frame(s_put));
        content.Headers.ContentType = new("application/grpc");
        (await json.SendAsync(HttpMethod.Post, ServerRig.Put, content)).Status.ShouldBe(404);
        rig.Node.Requests.ShouldBe(0);
    }

    private static async Task<string> RequestOnNewConnectionAsync(ServerRig rig)
    {
        try
        {
            using var third = await ConnectAsync(rig);
            await third.GetStream().WriteAsync("GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"u8.ToArray());
            return await ReadToEndAsync(third);
        }
        catch (Exception reset) when (reset is IOException or SocketException)
        {
            // The server reset the connection before the request was sent.
            return "";
        }
    }

    private static async Task<TcpClient> ConnectAsync(ServerRig rig)
    {
        var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(rig.Server.Address));
        return client;
    }

    private static async Task<string> ReadToEndAsync(TcpClient client)
    {
        using var deadline = new CancellationTokenSource(s_timeout);
        var answer = new MemoryStream();
        try
        {
            await client.GetStream().CopyToAsync(answer, deadline.Token);
        }
        catch (Exception reset) when (reset is IOException or SocketException)
        {
            // The server reset the connection instead of closing it.
        }

        return Encoding.ASCII.GetString(answer.ToArray());
    }

    [Fact]
    [Trait("Issue", "15.8")]
    public async Task At_the_limit_a_connection_is_accepted_only_after_another_closes()
    {
        var flood = new ConnectionFlood();
        using var port = new SharedPort(
            flood, tls: null, new(NullLogger.Instance, TimeProvider.System), maxConnections: 5, s_timeout, TimeProvider.System);
        await using var http2 = await port.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        var acceptedCount = flood.Accepted.Count;
        acceptedCount.ShouldBeInRange(6, 10);

        flood.Accepted[0].Close();
        await flood.WaitForAcceptAsync(acceptedCount + 1).WaitAsync(s_timeout);
    }

    private sealed class RawPort : IConnectionListenerFactory, IAsyncDisposable
    {
        private readonly SocketTransportFactory _sockets = new(Options.Create(new SocketTransportOptions()), NullLoggerFactory.Instance);
        private int _accepted;

        public required SharedPort Port { get; set; }

        public IConnectionListener Http1 { get; private set; } = null!;

        public IConnectionListener Http2 { get; private set; } = null!;

        public int Accepted => Volatile.Read(ref _accepted);

        public static async Task<RawPort> OpenAsync(int maxConnections, TimeSpan timeout)
        {
            var raw = new RawPort { Port = null! };
            raw.Port = new SharedPort(
                raw, tls: null, new(NullLogger.Instance, TimeProvider.System), maxConnections, timeout, TimeProvider.System);
            raw.Http2 = await raw.Port.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
            raw.Http1 = await raw.Port.BindAsync(new Http1EndPoint());
            return raw;
        }

        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
            new CountingListener(this, await _sockets.BindAsync(endpoint, cancellationToken));

        public async Task<TcpClient> ConnectAsync()
        {
            var client = new TcpClient();
            await client.ConnectAsync((IPEndPoint)Http2.EndPoint);
            return client;
        }

        public async ValueTask DisposeAsync()
        {
            await Http2.DisposeAsync();
            await Http1.DisposeAsync();
            Port.Dispose();
        }

        private sealed class CountingListener(RawPort raw, IConnectionListener inner) : IConnectionListener
        {
            public EndPoint EndPoint => inner.EndPoint;

            public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
            {
                var accepted = await inner.AcceptAsync(cancellationToken);
                Interlocked.Increment(ref raw._accepted);
                return accepted;
            }

            public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

            public ValueTask DisposeAsync() => inner.DisposeAsync();
        }
    }
}
