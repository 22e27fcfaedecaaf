using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Voting.Discovery;

/// <summary>
/// Sends and receives the discovery datagrams of the broadcast election over UDP and IPv4. Several nodes on one machine can share the port,
/// and each of them receives all datagrams.
/// </summary>
internal sealed class UdpBroadcast(IPEndPoint target, TimeProvider time, ILogger logger, LogThrottle throttle) : IBroadcast
{
    private static readonly TimeSpan s_failurePause = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stopping = new();
    private Socket? _socket;
    private Task _receiving = Task.CompletedTask;

    public void Start(DatagramHandler receive)
    {
        _socket = Open(target);
        _receiving = Task.Run(() => ReceiveAsync(_socket, receive));
    }

    public void Send(ReadOnlyMemory<byte> datagram)
    {
        try
        {
            if (_socket is not null && !_stopping.IsCancellationRequested)
            {
                // A synchronous send is fine, because the kernel quickly either buffers the datagram or rejects it.
                _socket.SendTo(datagram.Span, SocketFlags.None, target);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            if (!_stopping.IsCancellationRequested && throttle.Allows("broadcast"))
            {
                logger.LogWarning(
                    "Cannot send broadcasts to {Target}: {Reason}. Check that a network with this broadcast address is up. Retrying.",
                    target, e.Message);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        _socket?.Dispose();
        await _receiving.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private static Socket Open(IPEndPoint target)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            // Bind to the wildcard address, because on Linux a socket bound to an interface's address receives no broadcasts.
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            socket.EnableBroadcast = true;
            socket.Bind(new IPEndPoint(IPAddress.Any, target.Port));
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();

            // Windows reports "access denied" for a port that another socket has bound exclusively.
            throw new IOException(
                e.SocketErrorCode == SocketError.AddressAlreadyInUse
                || (e.SocketErrorCode == SocketError.AccessDenied && OperatingSystem.IsWindows())
                    ? $"Cannot listen for other nodes on UDP port {target.Port}: another process has bound it exclusively. "
                      + "Stop that process, or choose another broadcast port for all nodes of this network."
                    : $"Cannot listen for other nodes on UDP port {target.Port}: {e.Message} ({e.SocketErrorCode}).",
                e);
        }
    }

    private async Task ReceiveAsync(Socket socket, DatagramHandler receive)
    {
        // The extra byte makes oversized datagrams detectable.
        var buffer = new byte[AnnouncementCodec.LimitBytes + 1];
        var anySender = new IPEndPoint(IPAddress.Any, 0);
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                var received = await socket.ReceiveFromAsync(buffer, SocketFlags.None, anySender, _stopping.Token).ConfigureAwait(false);
                receive(buffer.AsSpan(0, received.ReceivedBytes), ((IPEndPoint)received.RemoteEndPoint).Address);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.MessageSize)
            {
                // Windows reports an oversized datagram as an error, whereas Linux truncates it.
                receive(buffer, IPAddress.None);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                break;
            }
            catch (SocketException e)
            {
                if (!_stopping.IsCancellationRequested && throttle.Allows("hear"))
                {
                    logger.LogWarning("Cannot receive broadcasts: {Reason}. Retrying.", e.Message);
                }

                await Task.Delay(s_failurePause, time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
