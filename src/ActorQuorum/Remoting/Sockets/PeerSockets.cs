using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>Sockets for connections between members.</summary>
internal static class PeerSockets
{
    private const int Backlog = 128;

    // Linux's values for IPPROTO_TCP and TCP_USER_TIMEOUT.
    private const int LinuxTcp = 6;
    private const int LinuxUserTimeout = 18;

    /// <exception cref="IOException">The address cannot be used. The message says what to do.</exception>
    public static async Task<Socket> ListenAsync(HostAndPort address, CancellationToken cancellationToken)
    {
        Socket? socket = null;
        try
        {
            var resolved = await address.ResolveAsync(cancellationToken).ConfigureAwait(false);

            // Prefer IPv4. Listening on just one of the resolved addresses is enough, because peers try them all.
            var chosen = Array.Find(resolved, a => a.AddressFamily == AddressFamily.InterNetwork) ?? resolved[0];
            socket = new Socket(chosen.AddressFamily, SocketType.Stream, ProtocolType.Tcp);

            // On Unix, .NET already sets SO_REUSEADDR, so connections in TIME_WAIT do not prevent a restart. Do not set ReuseAddress:
            // it also sets SO_REUSEPORT, which would let two nodes silently share a port.
            // On Windows, ExclusiveAddressUse prevents another process from taking over the port.
            if (OperatingSystem.IsWindows())
            {
                socket.ExclusiveAddressUse = true;
            }

            socket.Bind(new IPEndPoint(chosen, address.Port));
            socket.Listen(Backlog);
            return socket;
        }
        catch (SocketException e)
        {
            socket?.Dispose();
            throw new IOException($"Cannot listen for peers on {address}: {Advice(e)}", e);
        }
    }

    /// <summary>
    /// Connects to the first of the host's addresses that responds. Each attempt starts with a different address, because an
    /// unresponsive address uses up the whole timeout.
    /// </summary>
    public static async Task<Socket> DialAsync(
        HostAndPort address, int attempt, TimeSpan stallTimeout, CancellationToken cancellationToken)
    {
        SocketException? failure = null;
        var resolved = await address.ResolveAsync(cancellationToken).ConfigureAwait(false);
        for (var i = 0; i < resolved.Length; i++)
        {
            var candidate = resolved[(attempt + i) % resolved.Length];
            var socket = new Socket(candidate.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                Tune(socket, stallTimeout);
                await socket.ConnectAsync(new IPEndPoint(candidate, address.Port), cancellationToken).ConfigureAwait(false);
                return socket;
            }
            catch (SocketException e)
            {
                failure = e;
                socket.Dispose();
            }
            catch (OperationCanceledException)
            {
                socket.Dispose();
                throw;
            }
        }

        throw failure!;
    }

    /// <summary>
    /// Disables Nagle's algorithm and enables dead peer detection: keepalive while idle, and the user timeout for unacknowledged data.
    /// </summary>
    public static void Tune(Socket socket, TimeSpan stallTimeout)
    {
        // The operating system allows at most 127 keepalive probes.
        var seconds = (int)Math.Clamp(stallTimeout.TotalSeconds, 1, 100);
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, seconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, seconds);
        if (OperatingSystem.IsLinux())
        {
            Span<byte> milliseconds = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(milliseconds, (int)Math.Clamp(stallTimeout.TotalMilliseconds, 1, int.MaxValue));
            if (!BitConverter.IsLittleEndian)
            {
                milliseconds.Reverse();
            }

            socket.SetRawSocketOption(LinuxTcp, LinuxUserTimeout, milliseconds);
        }
    }

    private static string Advice(SocketException e) => e.SocketErrorCode switch
    {
        SocketError.AddressAlreadyInUse =>
            "the address is in use, possibly by another instance of this node. Stop that process, or change this member's peer address.",
        SocketError.AddressNotAvailable =>
            "this machine does not have that address. Correct this member's peer address.",
        SocketError.AccessDenied =>
            "permission denied. Choose a port above 1023, or one that is not reserved.",
        SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData =>
            "the name does not resolve. Correct this member's peer address, or use an IP address.",
        _ => $"{e.Message} ({e.SocketErrorCode}).",
    };
}
