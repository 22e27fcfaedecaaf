using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.BadInput;

/// <summary>A peer or client announces a message that is far too large.</summary>
[Trait("Row", "RN-8")]
[Collection(SharedCluster.Name)]
public sealed class HugeFrameTests(ThreeNodes three)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);
    private readonly RealCluster _cluster = three.Cluster;

    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(uint.MaxValue)]
    [InlineData(64u << 20)]
    public async Task The_connection_of_a_peer_that_announces_a_huge_frame_is_closed(uint lengthBytes)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(_cluster.Nodes[0].PeerAddress), deadline.Token);
        var prefix = new byte[4];
        BinaryPrimitives.WriteUInt32LittleEndian(prefix, lengthBytes);
        await socket.SendAsync(prefix, deadline.Token);

        await WaitForCloseAsync(socket, deadline.Token);
        await AssertAllNodesServeAsync($"peer/{lengthBytes}");
    }

    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(uint.MaxValue)]
    [InlineData(64u << 20)]
    public async Task A_client_that_announces_a_huge_message_is_refused(uint lengthBytes)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        using var http = new HttpClient
        {
            DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        var header = new byte[5];
        BinaryPrimitives.WriteUInt32BigEndian(header.AsSpan(1), lengthBytes);
        using var content = new ByteArrayContent(header) { Headers = { ContentType = new MediaTypeHeaderValue("application/grpc") } };
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{_cluster.Nodes[0].ClientAddress}/etcdserverpb.KV/Put")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };

        using var answer = await http.SendAsync(request, deadline.Token);
        await answer.Content.ReadAsByteArrayAsync(deadline.Token);

        var outcome = answer.TrailingHeaders.Concat(answer.Headers).Where(pair => pair.Key == "grpc-status").SelectMany(pair => pair.Value);
        outcome.ShouldHaveSingleItem().ShouldNotBe("0");
        await AssertAllNodesServeAsync($"client/{lengthBytes}");
    }

    private async Task AssertAllNodesServeAsync(string key)
    {
        foreach (var node in _cluster.Nodes)
        {
            await node.PutAsync(key, node.Name);
            (await node.GetAsync(key)).ShouldBe(node.Name);
            node.IsRunning.ShouldBeTrue(node.Process!.ToString());
        }
    }

    private static async Task WaitForCloseAsync(Socket socket, CancellationToken deadline)
    {
        try
        {
            var buffer = new byte[4096];
            while (await socket.ReceiveAsync(buffer, deadline) > 0)
            {
            }
        }
        catch (SocketException)
        {
            // A reset also ends the connection.
        }
    }
}
