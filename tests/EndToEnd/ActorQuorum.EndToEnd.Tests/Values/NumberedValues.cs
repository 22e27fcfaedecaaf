using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Values;

/// <summary>Numbered keys whose values can be computed again, so that a test need not keep them.</summary>
internal sealed class NumberedValues(int count, int valueBytes)
{
    public const string Prefix = "v/";
    public const int KeysPerRequest = 16;

    public static ByteString GetKey(int number) => ByteString.CopyFromUtf8($"{Prefix}{number:d6}");

    public ByteString GetValue(int number)
    {
        var value = new byte[valueBytes];
        for (var at = 0; at < valueBytes; at += sizeof(long)) BitConverter.TryWriteBytes(value.AsSpan(at), ((long)number << 32) | (uint)at);
        return UnsafeByteOperations.UnsafeWrap(value);
    }

    /// <summary>A request is repeated during an election, and while the node is overloaded.</summary>
    public Task WriteAsync(RealNode node) => Parallel.ForEachAsync(
        Enumerable.Range(0, count).Chunk(KeysPerRequest), new ParallelOptions { MaxDegreeOfParallelism = 2 }, async (numbers, _) =>
        {
            var txn = new TxnRequest();
            foreach (var number in numbers)
                txn.Success.Add(new RequestOp { RequestPut = new() { Key = GetKey(number), Value = GetValue(number) } });
            await Poll.GetAsync(
                "a write succeeds", async () => await node.TxnAsync(txn), node.Process!.ToString, alsoWhile: "too many requests");
        });

    /// <summary>Reads all values. A read is repeated only while the node is not ready.</summary>
    public async Task VerifyAsync(RealNode node, long revision = 0, bool serializable = false)
    {
        foreach (var numbers in Enumerable.Range(0, count).Chunk(KeysPerRequest))
        {
            var request = new RangeRequest
            {
                Key = GetKey(numbers[0]), RangeEnd = GetKey(numbers[^1] + 1), Revision = revision, Serializable = serializable,
            };
            var page = await Poll.GetAsync("a read succeeds", async () => await node.RangeAsync(request), node.Process!.ToString);
            page.Kvs.Select(entry => entry.Value).SequenceEqual(numbers.Select(GetValue))
                .ShouldBeTrue($"{node.Name} has the right values from key {numbers[0]}");
        }
    }
}
