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
    public string UriHost => Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host;

    public static HostAndPort Parse(string text)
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
            : throw new ArgumentException(
                $"\"{text}\" is not an address in the form host:port, such as \"127.0.0.1:7101\" or \"[::1]:7101\".", nameof(text));
    }

    /// <summary>Parses an address to connect to.</summary>
    /// <exception cref="ArgumentException">The text is not an address, or its port is zero.</exception>
    public static HostAndPort ParseRemote(string text) => Parse(text) is { Port: > 0 } address
        ? address
        : throw new ArgumentException($"\"{text}\" has no port.", nameof(text));

    /// <summary>Resolves the host. The result is not cached, because a host's addresses can change.</summary>
    public async Task<IPAddress[]> ResolveAsync(CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(Host, out var literal))
        {
            return [literal];
        }

        var addresses = await Dns.GetHostAddressesAsync(Host, cancellationToken).ConfigureAwait(false);
        return addresses.Length > 0 ? addresses : throw new SocketException((int)SocketError.HostNotFound);
    }

    public override string ToString() => $"{UriHost}:{Port}";

    /// <summary>Whether the text could be an IP address or a host name. Only ASCII is allowed, so its length is its byte count.</summary>
    public static bool IsHost(string text) => text.Length is > 0 and <= HostLimitBytes && !text.AsSpan().ContainsAnyExcept(HostCharacters);
}
