using System.Buffers.Binary;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.BadInput;

public sealed class StalledClientTests
{
    /// <summary>These calls end at once, so only their connections hold the answers.</summary>
    [Fact]
    public async Task Small_answers_that_nobody_reads_can_exceed_the_heap()
    {
        const int HeapBytes = 160 << 20;
        const int ValueBytes = 3000;
        const int CallsEach = 1000;
        await using var cluster = new RealCluster(1);
        var node = cluster.Nodes[0];
        node.HeapBytes = HeapBytes;
        await cluster.StartAsync();
        await cluster.LeaderAsync();
        var value = new string('x', ValueBytes);
        await node.PutAsync("key", value);
        var get = Frame(new RangeRequest { Key = ByteString.CopyFromUtf8("key"), Serializable = true });
        var clients = new List<StalledClient>();
        try
        {
            while ((long)clients.Count * CallsEach * ValueBytes < HeapBytes)
            {
                clients.Add(await StalledClient.ConnectAsync(node.ClientAddress));
                await CallAsync(clients[^1], get, CallsEach);
            }

            await node.Process!.WaitForOutputAsync("of unread data, and other connections needed the memory");
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }

        await Poll.GetAsync("the node answers", node.StatusAsync, cluster.Describe, alsoWhile: "too many requests");
        node.Process.HasPrinted("OutOfMemory").ShouldBeFalse(cluster.Describe());
        node.Process.HasPrinted("internal error").ShouldBeFalse(cluster.Describe());
    }

    private static async Task CallAsync(StalledClient client, byte[] request, int count)
    {
        try
        {
            for (var i = 0; i < count; i++) await client.CallAsync("/etcdserverpb.KV/Range", request);
        }
        catch (Exception closed) when (closed is IOException or InvalidOperationException)
        {
            // The node has closed this connection.
        }
    }

    private static byte[] Frame(RangeRequest message)
    {
        byte[] frame = [0, 0, 0, 0, 0, .. message.ToByteArray()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.CalculateSize());
        return frame;
    }
}
