using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server;

/// <summary>Resolves a server's listen address (host:port), and describes bind failures.</summary>
internal static class ClientAddress
{
    public static async Task<IPEndPoint> ResolveAsync(string address, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(address);
        var colon = address.LastIndexOf(':');
        if (colon <= 0 || !ushort.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port))
        {
            throw new ArgumentException(
                $"The client address '{address}' must have the form host:port, such as 127.0.0.1:2379.", nameof(address));
        }

        var host = address[..colon].Trim('[', ']');
        if (host == "localhost")
        {
            return new IPEndPoint(IPAddress.Loopback, port);
        }

        if (IPAddress.TryParse(host, out var ip))
        {
            return new IPEndPoint(ip, port);
        }

        try
        {
            var addresses = await Dns.GetHostAddressesAsync(host, cancellationToken);
            return new IPEndPoint(
                addresses.FirstOrDefault(candidate => candidate.AddressFamily == AddressFamily.InterNetwork) ?? addresses[0], port);
        }
        catch (SocketException cause)
        {
            throw new IOException(
                $"The host of the client address {address} is unknown ({cause.Message}). Correct the name, or use an IP address.", cause);
        }
    }

    /// <exception cref="IOException">The address is in use or not on this machine.</exception>
    public static async Task CheckFreeAsync(string kind, string address)
    {
        var endPoint = await ResolveAsync(address, CancellationToken.None);
        try
        {
            using var probe = new TcpListener(endPoint);
            probe.Start();
        }
        catch (SocketException cause)
        {
            throw CannotListen(kind, address, cause);
        }
    }

    public static IOException CannotListen(string kind, string address, Exception cause) =>
        (cause.InnerException ?? cause) is AddressInUseException or SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse }
            ? new IOException(
                $"The {kind} {address} is in use: another program is listening on it. Stop it, or configure a different {kind}.", cause)
            : new IOException($"Cannot listen on the {kind} {address}: {cause.Message} Use one of this machine's addresses.", cause);
}
