using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Clusters;

/// <summary>A process whose heap is limited, as in a small container.</summary>
public sealed class SmallHeapTests
{
    private const int Writers = 32;
    private const int KeysPerTxn = 100;

    [Theory]
    [Trait("Length", "long")]
    [InlineData(200 << 20, 1_000_000, 1, "actorquorum.storage.disk-quota = 50MiB")]
    [InlineData(128 << 20, 64, KeysPerTxn, "actorquorum.storage.quota = 50MiB")]
    public async Task A_node_with_little_memory_refuses_puts_instead_of_dying_and_starts_again(
        int heapBytes, int valueBytes, int keysPerTxn, string settings)
    {
        await using var cluster = new RealCluster(1, settings);
        var node = cluster.Nodes[0];
        node.HeapBytes = heapBytes;
        await cluster.StartAsync();
        var value = ByteString.CopyFrom(new byte[valueBytes]);

        // Overwrite a few keys until the total written is twice the heap size.
        if (keysPerTxn == 1) await WriteAsync(node, value, 1, 2 * heapBytes / valueBytes, number => number % Writers);
        var written = await WriteAsync(node, value, keysPerTxn, heapBytes, number => number);
        (written * (valueBytes + 160L)).ShouldBeInRange(heapBytes / 10, heapBytes / 2);

        await node.KillAsync();
        await cluster.StartAsync();
        await Poll.UntilAsync("the log is replayed", async () => await CountAsync(node) >= written);
        await CliProcess.RunAsync("del", "", "--prefix", "--endpoints", cluster.Endpoints);
        await Poll.GetAsync("there is space again", async () => await node.PutAsync("key", "value"), alsoWhile: "space exceeded");
        (await WriteAsync(node, value, keysPerTxn, heapBytes, number => number)).ShouldBeGreaterThan(written / 2);

        await node.KillAsync();
        await cluster.StartAsync();
        await Poll.UntilAsync("the log is replayed", async () => await node.GetAsync("key") == "value");
    }

    /// <summary>Puts keys until the store is full. Returns the number of keys.</summary>
    private static async Task<int> WriteAsync(RealNode node, ByteString value, int keysPerTxn, int maxTransactions, Func<int, int> getKey)
    {
        var (next, written) = (0, 0);
        async Task PutUntilFullAsync()
        {
            while (Interlocked.Increment(ref next) is var number && number <= maxTransactions)
            {
                var txn = new TxnRequest();
                for (var i = 0; i < keysPerTxn; i++)
                {
                    var key = ByteString.CopyFromUtf8($"{getKey(number):0000000}/{i:00}");
                    txn.Success.Add(new RequestOp { RequestPut = new() { Key = key, Value = value } });
                }

                try
                {
                    await node.TxnAsync(txn);
                    Interlocked.Add(ref written, keysPerTxn);
                }
                catch (CallFailedException refused) when (refused.Message.Contains("database space exceeded", StringComparison.Ordinal))
                {
                    return;
                }
            }
        }

        await Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => PutUntilFullAsync()));
        return written;
    }

    private static async Task<long> CountAsync(RealNode node) =>
        (await node.RangeAsync(new() { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0), CountOnly = true })).Count;
}
