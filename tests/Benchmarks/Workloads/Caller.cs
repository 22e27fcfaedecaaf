using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Benchmarks.Workloads;

/// <summary>One caller of a workload. It uses only etcd's API, over the connection of its member.</summary>
internal sealed class Caller(Endpoint node, int number, long filledAt, CancellationToken stop)
{
    public Endpoint Node => node;

    public int Number => number;

    /// <summary>The revision before the objects were stored.</summary>
    public long FilledAt => filledAt;

    public CancellationToken Stop => stop;

    public static ByteString Key(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>Returns the end of a prefix that ends with a slash.</summary>
    public static ByteString EndOf(string prefix) => Key($"{prefix[..^1]}0");

    public static RequestOp Put(string key, ByteString value, long lease = 0) =>
        new() { RequestPut = new() { Key = Key(key), Value = value, Lease = lease } };

    public static async Task ReceiveAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch, int events)
    {
        for (; events > 0; events -= watch.ResponseStream.Current.Events.Count)
            if (!await watch.ResponseStream.MoveNext() || watch.ResponseStream.Current.Canceled)
                throw new InvalidOperationException("A watch has ended.");
    }

    public async Task PutAsync(string key, ByteString value, long lease = 0) => await node.KV.PutAsync(Put(key, value, lease).RequestPut);

    public async Task<RangeResponse> ReadAsync(int keys, string key, ByteString? end = null)
    {
        var found = await node.KV.RangeAsync(new() { Key = Key(key), RangeEnd = end ?? ByteString.Empty });
        return found.Kvs.Count == keys ? found : throw new InvalidOperationException($"{key} has {found.Kvs.Count} keys, not {keys}.");
    }

    public async Task<long> GrantAsync() => (await node.Lease.LeaseGrantAsync(new() { TTL = 3600 })).ID;

    /// <summary>Opens a stream with equal watches, and waits until they exist.</summary>
    public async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> WatchAsync(WatchCreateRequest request, int count = 1)
    {
        var watch = node.Watch.Watch(cancellationToken: stop);
        for (var i = 0; i < count; i++)
        {
            await watch.RequestStream.WriteAsync(new() { CreateRequest = request });
            await watch.ResponseStream.MoveNext();
        }

        return watch;
    }
}
