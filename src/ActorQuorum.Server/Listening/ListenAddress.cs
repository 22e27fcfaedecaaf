using System.Globalization;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Listening;

/// <summary>An address on which the server listens. It knows its setting, so that errors can say what to change.</summary>
/// <param name="Kind">What messages call the address.</param>
/// <param name="Text">The host:port.</param>
/// <param name="Key">The setting that contains the address.</param>
internal sealed record ListenAddress(string Kind, string Text, string Key)
{
    /// <summary>How long a host name may be unknown. Orchestrators often publish a name only after its container has started.</summary>
    public static readonly TimeSpan ResolveTimeout = TimeSpan.FromMinutes(1);

    private const string ListenKey = "server.listen";
    private const string ClientKind = "client address";

    private static readonly TimeSpan s_resolvePause = TimeSpan.FromSeconds(1);

    public Func<HostAndPort, CancellationToken, Task<IPAddress[]>> LookUpAsync { get; init; } =
        static (address, cancellationToken) => address.ResolveAsync(cancellationToken);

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
    /// <exception cref="IOException">A host name stays unknown.</exception>
    public static async Task<List<(ListenAddress Address, IPEndPoint EndPoint)>> ResolveAllAsync(
        IEnumerable<ListenAddress> addresses, ILogger log, TimeProvider time, CancellationToken cancellationToken)
    {
        var resolved = new List<(ListenAddress Address, IPEndPoint EndPoint)>();
        foreach (var address in addresses)
        {
            var endPoint = await address.ResolveAsync(log, time, cancellationToken);
            if (resolved.Exists(other => Covers(other.EndPoint, endPoint))) continue;
            resolved.RemoveAll(other => Covers(endPoint, other.EndPoint));
            resolved.Add((address, endPoint));
        }

        return resolved;
    }

    /// <exception cref="ArgumentException">The text is not host:port.</exception>
    /// <exception cref="IOException">The host name stays unknown.</exception>
    public async Task<IPEndPoint> ResolveAsync(ILogger log, TimeProvider time, CancellationToken cancellationToken)
    {
        var address = Parse();
        if (address.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)) return new(IPAddress.Loopback, address.Port);
        var startedAt = time.GetTimestamp();
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                var found = await LookUpAsync(address, cancellationToken);
                return new(Array.Find(found, ip => ip.AddressFamily == AddressFamily.InterNetwork) ?? found[0], address.Port);
            }
            catch (SocketException cause) when (time.GetElapsedTime(startedAt) >= ResolveTimeout)
            {
                throw new IOException(
                    $"The host of the {Kind} {Text} is still unknown after {ResolveTimeout.TotalSeconds} s ({cause.Message}). {Advice}",
                    cause);
            }
            catch (SocketException cause)
            {
                if (isFirst)
                    log.LogWarning(
                        "the host of the {Kind} {Address} ({Key}) is unknown: {Reason}. Retrying for {Seconds} s",
                        Kind, Text, Key, cause.Message, ResolveTimeout.TotalSeconds);
            }

            await Task.Delay(s_resolvePause, time, cancellationToken);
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

    /// <summary>Kestrel accepts IPv4 connections at <c>[::]</c> too.</summary>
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
