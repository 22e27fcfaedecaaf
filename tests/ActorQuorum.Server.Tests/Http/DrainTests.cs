using System.Net;
using System.Net.Sockets;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Server.Etcd.Wire.V3Lock;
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
        await using var server = await ServerRig.StartAsync(held, Loopback.FreeAddress());
        using var grpc = new WireClient(server.Address);
        using var json = new JsonClient(server.Address);
        var (first, second) = (
            grpc.CallAsync(ServerRig.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") }),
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
        await using var server = await ServerRig.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);
        var name = ByteString.CopyFromUtf8("lock");
        (await client.CallAsync(Lock, new LockRequest { Name = name })).Code.ShouldBe(0);
        var lease = await node.Store.Leases.GrantAsync(TimeSpan.FromHours(1));
        var waiter = client.CallAsync(Lock, new LockRequest { Name = name, Lease = lease });
        var withoutLease = client.CallAsync(Lock, new LockRequest { Name = name });
        var watch = client.CallAsync(ServerRig.Watch, new WatchRequest { CreateRequest = new() { Key = name } });
        await Eventually.ShouldBeAsync(
            async () => await CountKeysAsync() == 3 && ((IServedNode)node).Watches.Count >= 3, "the waiters and the watch are waiting");

        await server.DrainAsync().InTime();

        foreach (var reply in await Task.WhenAll(waiter, watch)) (reply.Code, reply.Message).ShouldBe((14, "etcdserver: server stopped"));
        await withoutLease;
        await Eventually.ShouldBeAsync(async () => await CountKeysAsync() == 2, "the key that no client can find again is deleted");
        (await node.Store.RangeAsync(StoreRange.All)).Entries.ShouldContain(entry => entry.Lease == lease);

        async Task<long> CountKeysAsync() => (await node.Store.RangeAsync(StoreRange.All)).Entries.Count;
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
