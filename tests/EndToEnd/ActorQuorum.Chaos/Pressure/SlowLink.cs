using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>A proxy on the loopback interface that can limit the rate of each connection, in each direction.</summary>
internal sealed class SlowLink : IDisposable
{
    private const int SlowReadBytes = 4 << 10;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly TaskCompletionSource _disposed = new();
    private volatile int _bytesPerSecond;

    public SlowLink(int targetPort)
    {
        // The bytes should wait at the sender, as they do in front of a slow network.
        _listener.Server.ReceiveBufferSize = 64 << 10;
        _listener.Start();
        _ = AcceptAsync(targetPort);
    }

    public EndPoint Address => _listener.LocalEndpoint;

    /// <summary>Zero means no limit.</summary>
    public int BytesPerSecond
    {
        get => _bytesPerSecond;
        set => _bytesPerSecond = value;
    }

    /// <summary>Also closes the open connections.</summary>
    public void Dispose()
    {
        _listener.Dispose();
        _disposed.TrySetResult();
    }

    private async Task AcceptAsync(int targetPort)
    {
        try
        {
            while (true) _ = ConnectAsync(await _listener.AcceptSocketAsync(), targetPort);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The proxy was disposed.
        }
    }

    private async Task ConnectAsync(Socket accepted, int targetPort)
    {
        using var near = accepted;
        using var far = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            near.NoDelay = true;
            await far.ConnectAsync(IPAddress.Loopback, targetPort);
            await Task.WhenAny(CarryAsync(near, far), CarryAsync(far, near), _disposed.Task);
        }
        catch (SocketException)
        {
            // The member is down, and the caller sees its connection close.
        }
    }

    private async Task CarryAsync(Socket from, Socket to)
    {
        var buffer = new byte[64 << 10];
        var clock = Stopwatch.StartNew();
        var freeAt = TimeSpan.Zero;
        while (true)
        {
            var count = await from.ReceiveAsync(buffer.AsMemory(0, BytesPerSecond == 0 ? buffer.Length : SlowReadBytes));
            if (count == 0) return;
            await to.SendAsync(buffer.AsMemory(0, count));
            var rate = BytesPerSecond;
            if (rate == 0) continue;

            // A late timer is made up for, but an idle link saves nothing up.
            var now = clock.Elapsed;
            var earliest = now - TimeSpan.FromMilliseconds(100);
            if (freeAt < earliest) freeAt = earliest;
            freeAt += TimeSpan.FromSeconds((double)count / rate);
            if (freeAt > now) await Task.Delay(freeAt - now);
        }
    }
}
