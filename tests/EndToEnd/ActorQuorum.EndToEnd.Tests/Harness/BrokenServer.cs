using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>A faulty server: it never answers, or closes the connection after a certain request.</summary>
internal sealed class BrokenServer : IAsyncDisposable
{
    private delegate bool IsLast(ReadOnlySpan<byte> bytes);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _serving;
    private int _cuts;

    private BrokenServer(Func<Socket, CancellationToken, Task> serve)
    {
        _listener.Start();
        _serving = ServeAsync(serve);
    }

    public string Address => _listener.LocalEndpoint.ToString()!;

    /// <summary>The number of closed connections.</summary>
    public int Cuts => Volatile.Read(ref _cuts);

    /// <summary>Accepts connections and never answers.</summary>
    public static BrokenServer Silent() => new((client, stop) => ForwardAsync(client, null, null, stop));

    /// <summary>
    /// Creates a proxy to a node. When a request for <paramref name="path"/> arrives, the proxy closes the client's connection and then
    /// forwards the request. If <paramref name="shouldCut"/> returns false, it only forwards the request.
    /// </summary>
    public static BrokenServer CuttingAfter(string path, string nodeAddress, Func<BrokenServer, bool>? shouldCut = null)
    {
        BrokenServer? self = null;
        self = new BrokenServer(async (client, stop) =>
        {
            using var node = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await node.ConnectAsync(IPEndPoint.Parse(nodeAddress), stop);
            var answers = ForwardAsync(node, client, null, stop);
            var text = System.Text.Encoding.ASCII.GetBytes(path);
            await ForwardAsync(client, node, CutAfter, stop);
            await answers;

            // Close the connection before the request is forwarded, because the node might answer quickly.
            bool CutAfter(ReadOnlySpan<byte> sent)
            {
                if (sent.IndexOf(text) < 0 || shouldCut?.Invoke(self!) == false) return false;
                Interlocked.Increment(ref self!._cuts);
                client.Close(0);
                return true;
            }
        });
        return self;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _listener.Stop();
        await _serving;
        _stop.Dispose();
    }

    private static async Task ForwardAsync(Socket from, Socket? to, IsLast? isLast, CancellationToken stop)
    {
        var buffer = new byte[64 << 10];
        try
        {
            while (await from.ReceiveAsync(buffer.AsMemory(), stop) is > 0 and var count)
            {
                var last = isLast?.Invoke(buffer.AsSpan(0, count)) == true;
                if (to is not null) await to.SendAsync(buffer.AsMemory(0, count), stop);
                if (last) return;
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // One side has closed its connection, so close the other one too.
        }
    }

    private async Task ServeAsync(Func<Socket, CancellationToken, Task> serve)
    {
        try
        {
            while (true)
            {
                var client = await _listener.AcceptSocketAsync(_stop.Token);
                _ = ServeOneAsync(client, serve);
            }
        }
        catch (OperationCanceledException)
        {
            // The test has ended.
        }
    }

    private async Task ServeOneAsync(Socket client, Func<Socket, CancellationToken, Task> serve)
    {
        using (client)
        {
            try
            {
                await serve(client, _stop.Token);
            }
            catch (OperationCanceledException)
            {
                // The test has ended.
            }
        }
    }
}
