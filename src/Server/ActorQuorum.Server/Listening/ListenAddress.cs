using System.Globalization;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// A configured address on which the server listens, together with the setting that it came from, so that resolution and bind errors can
/// say what to change.
/// </summary>
/// <param name="Kind">The name of the address in messages.</param>
/// <param name="Text">The host:port.</param>
/// <param name="Key">The setting that contains the address.</param>
internal sealed record ListenAddress(string Kind, string Text, string Key)
{
    private const string ListenKey = "server.listen";
    private const string ClientKind = "client address";

    /// <summary>How long to wait until a host name resolves to an address of this machine.</summary>
    public TimeSpan ResolveTimeout { get; init; } = OwnAddress.DefaultWait;

    private string Advice => Kind == ClientKind
        ? $"If clients reach the node through NAT or a proxy, set {ListenKey} to a local address, such as "
            + $"\"0.0.0.0{Text[Text.LastIndexOf(':')..]}\". Otherwise, correct {Key}."
        : $"Set {Key} to one of this machine's addresses.";

    /// <summary>Returns the addresses in <c>server.listen</c>, or else the advertised address.</summary>
    public static IReadOnlyList<ListenAddress> ForClients(string member, string advertised, IReadOnlyList<string> listen) =>
        listen.Count > 0
            ? [.. listen.Select(text => new ListenAddress("listen address", text, ListenKey))]
            : [new(ClientKind, advertised, $"cluster.members.{member}.client")];

    public static ListenAddress ForAdmin(string text) => new("admin address", text, "server.admin-address");

    public static ListenAddress ForMonitoring(string text) => new("monitoring address", text, "server.monitoring-listen");

    /// <summary>Resolves the addresses, and omits those that another one covers, because binding both would fail.</summary>
    /// <exception cref="IOException">A host name does not resolve to this machine in time.</exception>
    public static async Task<List<(ListenAddress Address, IPEndPoint EndPoint)>> ResolveAllAsync(
        IEnumerable<ListenAddress> addresses, ILogger log, CancellationToken cancellationToken)
    {
        var resolved = new List<(ListenAddress Address, IPEndPoint EndPoint)>();
        foreach (var address in addresses)
        {
            var endPoint = await address.ResolveAsync(log, cancellationToken);
            if (resolved.Exists(other => Covers(other.EndPoint, endPoint))) continue;
            resolved.RemoveAll(other => Covers(endPoint, other.EndPoint));
            resolved.Add((address, endPoint));
        }

        return resolved;
    }

    /// <exception cref="ArgumentException">The text is not host:port.</exception>
    /// <exception cref="IOException">The host name does not resolve to this machine in time.</exception>
    public async Task<IPEndPoint> ResolveAsync(ILogger log, CancellationToken cancellationToken)
    {
        var address = Parse();
        if (address.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)) return new(IPAddress.Loopback, address.Port);
        try
        {
            return new(await OwnAddress.ResolveAsync(address.Host, ResolveTimeout, log, cancellationToken), address.Port);
        }
        catch (SocketException cause)
        {
            throw new IOException(
                $"Cannot listen on the {Kind} {Text} after {ResolveTimeout.TotalSeconds} s: {cause.Message.TrimEnd('.')}. {Advice}", cause);
        }
    }

    /// <exception cref="IOException">The address is in use or not on this machine.</exception>
    public void CheckFree(IPEndPoint endPoint)
    {
        try
        {
            using var probe = new TcpListener(endPoint);
            probe.Start();
        }
        catch (SocketException cause)
        {
            throw CannotListen(cause);
        }
    }

    public IOException CannotListen(Exception cause) => new(
        (cause.InnerException ?? cause) switch
        {
            AddressInUseException or SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse } =>
                $"The {Kind} {Text} is in use: another program is listening on it. Stop it, or change {Key}.",
            SocketException { SocketErrorCode: SocketError.AccessDenied } =>
                $"Cannot listen on the {Kind} {Text}: this user may not open the port. Choose a port above 1023 in {Key}.",
            var error => $"Cannot listen on the {Kind} {Text}: {error.Message.TrimEnd('.')}. {Advice}",
        },
        cause);

    /// <summary>
    /// Whether a socket bound to <paramref name="wide"/> also receives the connections to <paramref name="narrow"/>. Kestrel accepts IPv4
    /// connections at <c>[::]</c> too.
    /// </summary>
    private static bool Covers(IPEndPoint wide, IPEndPoint narrow) => wide.Port == narrow.Port && wide.Port != 0
        && (wide.Address.Equals(narrow.Address) || wide.Address.Equals(IPAddress.IPv6Any)
            || (wide.Address.Equals(IPAddress.Any) && narrow.AddressFamily == AddressFamily.InterNetwork));

    /// <summary>Unlike <see cref="HostAndPort.Parse"/>, this accepts IPv6 without brackets.</summary>
    private HostAndPort Parse()
    {
        ArgumentNullException.ThrowIfNull(Text);
        var colon = Text.LastIndexOf(':');
        return colon > 0 && Text[..colon].Trim('[', ']') is var host && HostAndPort.IsHost(host)
            && ushort.TryParse(Text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            ? new(host, port)
            : throw new ArgumentException($"The {Kind} '{Text}' ({Key}) must have the form host:port, such as 127.0.0.1:2379.");
    }
}
