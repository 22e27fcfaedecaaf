using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.Platform;

/// <summary>An address as written in the configuration: host:port, with IPv6 in brackets.</summary>
/// <param name="Host">A name or an IP address.</param>
/// <param name="Port">The TCP port; zero lets the system choose one to listen on.</param>
internal readonly record struct HostAndPort(string Host, int Port)
{
    /// <summary>The maximum length of a host name, as in DNS.</summary>
    public const int HostLimitBytes = 255;

    private static readonly SearchValues<char> HostCharacters =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:%");

    /// <summary>The host in the format of a URI, with IPv6 in brackets.</summary>
    public string UriHost => HasIPv6 ? $"[{Host}]" : Host;

    /// <summary>Whether the host is a name, and not an IP address.</summary>
    public bool HasName => !IPAddress.TryParse(Host, out _);

    /// <summary>Whether the host is 0.0.0.0 or ::, in any spelling. A node can listen there, but other machines cannot dial it.</summary>
    public bool HasWildcard => IPAddress.TryParse(Host, out var address)
        && !(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).GetAddressBytes().AsSpan().ContainsAnyExcept((byte)0);

    public bool HasLoopback => IPAddress.TryParse(Host, out var address)
        ? IPAddress.IsLoopback(address)
        : Host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    public bool HasIPv6 => Host.Contains(':', StringComparison.Ordinal);

    /// <summary>Whether the text is an address with a wildcard host.</summary>
    public static bool IsWildcard(string text) => TryParse(text) is { HasWildcard: true };

    /// <summary>Whether a configured address matches an advertised one. A wildcard matches every host.</summary>
    public static bool Matches(string configured, string advertised) =>
        configured.Equals(advertised, StringComparison.OrdinalIgnoreCase)
        || (TryParse(configured) is { HasWildcard: true } wildcard && wildcard.Port == TryParse(advertised)?.Port);

    /// <summary>Replaces a wildcard with the loopback address, at which this machine reaches the listener.</summary>
    public HostAndPort OrLoopback() => HasWildcard ? this with { Host = HasIPv6 ? "::1" : "127.0.0.1" } : this;

    public static HostAndPort Parse(string text) => TryParse(text) ?? throw new ArgumentException(
        $"\"{text}\" is not an address in the form host:port, such as \"127.0.0.1:7101\" or \"[::1]:7101\".", nameof(text));

    /// <summary>Returns null if the text is not an address.</summary>
    public static HostAndPort? TryParse(string text)
    {
        var colon = text.LastIndexOf(':');
        var host = colon > 0 ? text[..colon] : string.Empty;
        if (host.StartsWith('[') && host.EndsWith(']'))
        {
            host = host[1..^1];
        }
        else if (host.Contains(':', StringComparison.Ordinal))
        {
            host = string.Empty;
        }

        return host.Length > 0
            && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port <= IPEndPoint.MaxPort
            ? new HostAndPort(host, port)
            : null;
    }

    /// <summary>Parses an address to connect to.</summary>
    /// <exception cref="ArgumentException">The text is not an address, or its port is zero.</exception>
    public static HostAndPort ParseRemote(string text) => Parse(text) is { Port: > 0 } address
        ? address
        : throw new ArgumentException($"\"{text}\" has no port.", nameof(text));

    /// <summary>Resolves the host. The result is not cached, because a host's addresses can change.</summary>
    /// <exception cref="SocketException">The name does not resolve.</exception>
    public async Task<IPAddress[]> ResolveAsync(CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(Host, out var literal))
        {
            return [literal];
        }

        try
        {
            // The wait is cancelled separately, because a lookup that has started cannot be cancelled on Linux.
            var addresses = await Dns.GetHostAddressesAsync(Host, cancellationToken).WaitAsync(cancellationToken).ConfigureAwait(false);
            if (addresses.Length > 0) return addresses;
        }
        catch (SocketException cause) when (cause.SocketErrorCode is SocketError.TryAgain)
        {
            throw new SocketException((int)SocketError.TryAgain, "the name does not resolve, or no name server responds");
        }
        catch (Exception cause) when (cause is SocketException or ArgumentException)
        {
            // The system's messages, such as "No data available", do not mention the name.
        }

        throw new SocketException((int)SocketError.HostNotFound, "the name does not resolve");
    }

    public override string ToString() => $"{UriHost}:{Port}";

    /// <summary>Whether the text could be an IP address or a host name. Only ASCII is allowed, so its length is its byte count.</summary>
    public static bool IsHost(string text) => text.Length is > 0 and <= HostLimitBytes && !text.AsSpan().ContainsAnyExcept(HostCharacters);
}
