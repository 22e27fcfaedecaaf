using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Server.Etcd.Wire.V3Lock;
using ActorQuorum.Server.Tests.Listening;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Http;

public sealed class DrainTests
{
    private const string Lock = "/v3lockpb.Lock/Lock";

    [Fact]
    public async Task Writes_in_progress_finish_after_the_port_has_closed()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        var held = new HeldWrites(node);
        await using var server = await ServerFixture.StartAsync(held, Loopback.FreeAddress());
        using var grpc = new WireClient(server.Address);
        using var json = new JsonClient(server.Address);
        var (first, second) = (
            grpc.CallAsync(ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") }),
            json.PostAsync("/v3/kv/put", """{"key":"aw=="}"""));
        await Eventually.ShouldBeAsync(() => held.Count == 2, "both writes reach the node");

        var drained = server.DrainAsync();
        await Eventually.ShouldBeAsync(() => IsRefusedAsync(server.Address), "the port is closed");
        held.Release();

        ((await first).Code, (await second).Status).ShouldBe((0, 200));
        await drained.InTime();
    }

    [Fact]
    public async Task Long_calls_end_with_a_status_that_clients_retry_and_a_waiter_keeps_its_place()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);
        var name = ByteString.CopyFromUtf8("lock");
        (await client.CallAsync(Lock, new LockRequest { Name = name })).Code.ShouldBe(0);
        var lease = await node.Store.Leases.GrantAsync(TimeSpan.FromHours(1));
        var waiter = client.CallAsync(Lock, new LockRequest { Name = name, Lease = lease });
        var withoutLease = client.CallAsync(Lock, new LockRequest { Name = name });
        var watch = client.CallAsync(ServerFixture.Watch, new WatchRequest { CreateRequest = new() { Key = name } });
        await Eventually.ShouldBeAsync(
            async () => await CountKeysAsync() == 3 && ((IServedNode)node).Watches.Count >= 3, "the waiters and the watch are waiting");

        await server.DrainAsync().InTime();

        foreach (var reply in await Task.WhenAll(waiter, watch)) (reply.Code, reply.Message).ShouldBe((14, "etcdserver: server stopped"));
        await withoutLease;
        await Eventually.ShouldBeAsync(async () => await CountKeysAsync() == 2, "the key that no client can find again is deleted");
        (await node.Store.RangeAsync(StoreRange.All)).Entries.ShouldContain(entry => entry.Lease == lease);

        async Task<long> CountKeysAsync() => (await node.Store.RangeAsync(StoreRange.All)).Entries.Count;
    }

    [Fact]
    public async Task A_TLS_connection_ends_although_its_client_sends_more_after_the_last_GOAWAY()
    {
        const byte Settings = 4, GoAway = 7;
        await using var fixture = await TlsServerFixture.OpenAsync();
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(fixture.Server.Address));
        await using var stream = new SslStream(client.GetStream());
        var options = fixture.CreateClientOptions();
        (options.TargetHost, options.ApplicationProtocols) = ("127.0.0.1", [SslApplicationProtocol.Http2]);
        await stream.AuthenticateAsClientAsync(options);
        await stream.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\u0004\0\0\0\0\0"u8.ToArray());
        await SkipToFrameAsync(stream, Settings).InTime();

        var drained = fixture.Server.DrainAsync();
        await SkipToFrameAsync(stream, GoAway).InTime();

        // This is more than the server buffers, so it sees the end of the connection only if it discards the bytes.
        await stream.WriteAsync(new byte[2 << 20]).AsTask().InTime();
        client.Client.Shutdown(SocketShutdown.Send);
        await Eventually.ShouldBeAsync(() => fixture.Server.Connections == 0, "the connection has ended");
        await drained.InTime();
    }

    [Fact]
    public async Task A_hand_over_without_a_leader_waits_for_three_election_timeouts()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        var time = new ManualTime();
        var timeout = DrainWait.GetTransferTimeout(electionTimeout: TimeSpan.FromSeconds(2));
        var seconds = 0;

        var wait = new DrainWait(new Leaderless(node), timeout, time, CancellationToken.None) { MaxTimeWithoutLeader = timeout };
        await wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return ++seconds == 100;
        });

        seconds.ShouldBe(7, "the wait ends in the first second after its limit");
    }

    private static async Task SkipToFrameAsync(SslStream stream, byte type)
    {
        var header = new byte[9];
        do
        {
            await stream.ReadExactlyAsync(header);
            await stream.ReadExactlyAsync(new byte[(header[1] << 8) | header[2]]);
        }
        while (header[3] != type);
    }

    private static async Task<bool> IsRefusedAsync(string address)
    {
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPEndPoint.Parse(address));
            return false;
        }
        catch (SocketException)
        {
            return true;
        }
    }

    private sealed class Leaderless(IQuorumNode node) : WrappedNode(node)
    {
        public override NodeStatus Status => base.Status with { Origin = null, Leader = default };
    }

    private sealed class HeldWrites(IQuorumNode node) : WrappedNode(node)
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public override NodeStatus Status => base.Status with { Origin = null };

        public void Release() => _released.SetResult();

        public override async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
        {
            Interlocked.Increment(ref _count);
            await _released.Task.WaitAsync(cancellationToken);
            return await base.ProposeAsync(command, cancellationToken);
        }
    }
}
