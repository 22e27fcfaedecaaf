using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>A proxy on the loopback interface that can limit the rate of each connection, in each direction.</summary>
/// <remarks>It can also stall a direction, like a partition that drops packets: the bytes arrive when the partition ends.</remarks>
internal sealed class SlowLink : IDisposable
{
    private const int SlowReadBytes = 4 << 10;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly TaskCompletionSource _disposed = new();
    private volatile int _bytesPerSecond;
    private volatile TaskCompletionSource? _requestStall;
    private volatile TaskCompletionSource? _responseStall;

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

    /// <summary>Called with the bytes that are about to be passed to the target.</summary>
    public Action<ReadOnlySpan<byte>>? Forwarding { get; set; }

    public void StallRequests() => _requestStall ??= new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void StallResponses() => _responseStall ??= new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Resume()
    {
        Interlocked.Exchange(ref _requestStall, null)?.SetResult();
        Interlocked.Exchange(ref _responseStall, null)?.SetResult();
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
            await Task.WhenAny(CarryAsync(near, far, isToTarget: true), CarryAsync(far, near, isToTarget: false), _disposed.Task);
        }
        catch (SocketException)
        {
            // The member is down, and the caller sees its connection close.
        }
    }

    private async Task CarryAsync(Socket from, Socket to, bool isToTarget)
    {
        var buffer = new byte[64 << 10];
        var clock = Stopwatch.StartNew();
        var freeAt = TimeSpan.Zero;
        while (true)
        {
            var count = await from.ReceiveAsync(buffer.AsMemory(0, BytesPerSecond == 0 ? buffer.Length : SlowReadBytes));
            if ((isToTarget ? _requestStall : _responseStall) is { } stall) await stall.Task;
            if (count == 0) return;
            if (isToTarget) Forwarding?.Invoke(buffer.AsSpan(0, count));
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
