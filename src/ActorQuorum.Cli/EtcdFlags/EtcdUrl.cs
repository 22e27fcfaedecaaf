using System.Net.Sockets;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Platform;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>One URL in the value of an etcd flag such as <c>--listen-client-urls</c>, as parsed by <c>aq etcd</c>.</summary>
/// <param name="Address">host:port.</param>
/// <param name="IsTls">Whether the scheme is https.</param>
/// <param name="From">The flag that the URL came from, for error messages.</param>
internal sealed record EtcdUrl(string Address, bool IsTls, FlagValue From)
{
    public string Host => HostAndPort.Parse(Address).UriHost;

    public int Port => HostAndPort.Parse(Address).Port;

    /// <summary>The address to bind. As in Go, <c>0.0.0.0</c> also listens on IPv6.</summary>
    public string ListenAddress => Host == "0.0.0.0" && Socket.OSSupportsIPv6 ? $"[::]:{Port}" : Address;

    public bool IsLoopback => HostAndPort.Parse(Address).HasLoopback;

    public static EtcdUrl[] ReadAll(FlagValue? value) => value is null ? []
        : value.Items is [_, ..] urls ? [.. urls.Select(url => Read(url, value))]
        : throw value.Error("has no URL.");

    public static EtcdUrl Read(string url, FlagValue from)
    {
        var parts = url.TrimEnd('/').Split("://", 2);
        return parts is ["http" or "https", var address] && MembersReader.IsHostAndPort(address)
            ? new(address, parts[0] == "https", from)
            : throw from.Error($"has \"{url}\", which is not an http or https URL with a port, such as http://10.0.0.1:2379.");
    }

    /// <summary>Returns whether the URLs use TLS, and throws if they mix http and https.</summary>
    public static bool RequireOneScheme(IReadOnlyList<EtcdUrl> urls, string side) =>
        urls.FirstOrDefault(url => url.IsTls != urls[0].IsTls) is { } other
            ? throw other.From.Reject($"the URLs for {side} mix http and https, but TLS must be on for all of them or for none")
            : urls[0].IsTls;
}
