using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Creates and configures the TCP sockets of <see cref="SocketTransport"/>: the listener on the peer port, and the outgoing connections to
/// other members.
/// </summary>
internal static class PeerSockets
{
    private const int Backlog = 128;

    /// <summary>Opens the listening socket.</summary>
    /// <exception cref="IOException">The address cannot be used. The message says what to do.</exception>
    public static async Task<Socket> ListenAsync(HostAndPort address, CancellationToken cancellationToken)
    {
        Socket? socket = null;
        try
        {
            var chosen = await OwnAddress.ResolveAsync(address.Host, cancellationToken).ConfigureAwait(false);
            socket = new Socket(chosen.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (chosen.Equals(IPAddress.IPv6Any)) socket.DualMode = true;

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
            throw CannotListen(address, e);
        }
    }

    public static IOException CannotListen(HostAndPort address, SocketException cause) =>
        new($"Cannot listen for peers on {address}: {Advice(address, cause)}", cause);

    /// <summary>
    /// Connects to the first of the host's addresses that responds. Each attempt starts with a different address, because an
    /// unresponsive address uses up the whole timeout.
    /// </summary>
    /// <exception cref="SocketException">No address responds. For a name, the message lists the addresses that were tried.</exception>
    public static async Task<Socket> DialAsync(
        HostAndPort address, IPAddress[] resolved, int attempt, TimeSpan stallTimeout, CancellationToken cancellationToken)
    {
        List<string> failures = [];
        var error = SocketError.TimedOut;
        for (var i = 0; i < resolved.Length && (i == 0 || !cancellationToken.IsCancellationRequested); i++)
        {
            var candidate = new IPEndPoint(resolved[((attempt % resolved.Length) + i) % resolved.Length], address.Port);
            Socket? socket = null;
            try
            {
                socket = new Socket(candidate.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                Tune(socket, stallTimeout);
                await socket.ConnectAsync(candidate, cancellationToken).ConfigureAwait(false);
                return socket;
            }
            catch (Exception cause) when (cause is SocketException or OperationCanceledException)
            {
                socket?.Dispose();
                (error, var reason) = cause is SocketException failure
                    ? (failure.SocketErrorCode, failure.Message.TrimEnd('.'))
                    : (SocketError.TimedOut, "it did not respond in time");
                failures.Add(address.HasName ? $"{candidate.Address} ({reason})" : reason);
            }
        }

        var tried = string.Join(", ", failures.Order(StringComparer.Ordinal));
        throw new SocketException((int)error, address.HasName ? $"the name resolves to {tried}" : tried);
    }

    /// <summary>
    /// Disables Nagle's algorithm and enables keepalive. Linux's TCP_USER_TIMEOUT stays off, because it would also close a healthy
    /// connection through a proxy that is slowly forwarding a full buffer. Akka's failure detector and the stall timeout detect a dead peer
    /// instead.
    /// </summary>
    public static void Tune(Socket socket, TimeSpan stallTimeout)
    {
        // The operating system allows at most 127 keepalive probes.
        var seconds = (int)Math.Clamp(stallTimeout.TotalSeconds, 1, 100);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.NoDelay, 1);
        TrySet(socket, SocketOptionLevel.Socket, SocketOptionName.KeepAlive, 1);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, seconds);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, seconds);
    }

    /// <summary>
    /// Sets a non-essential option, and ignores a failure, because older versions of Windows, Wine and sandboxes reject some options.
    /// </summary>
    public static void TrySet(Socket socket, SocketOptionLevel level, SocketOptionName option, int value)
    {
        try
        {
            socket.SetSocketOption(level, option, value);
        }
        catch (SocketException)
        {
            // If the socket itself is broken, its next use throws.
        }
    }

    private static string Advice(HostAndPort address, SocketException e) => e.SocketErrorCode switch
    {
        SocketError.AddressAlreadyInUse =>
            "the address is in use, possibly by another instance of this node. "
            + "Stop that process, or change this member's peer address or peers.listen.",
        SocketError.AddressNotAvailable =>
            $"{(address.HasName ? e.Message : "this machine does not have that address")}. "
            + "Correct the address. Behind NAT or in a container, set peers.listen to an address of this machine, or to 0.0.0.0:PORT.",
        SocketError.AccessDenied =>
            "permission denied. Choose a port above 1023, or one that is not reserved.",
        SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData =>
            "the name does not resolve. Correct it, use an IP address, or set peers.listen.",
        _ => $"{e.Message} ({e.SocketErrorCode}).",
    };
}
