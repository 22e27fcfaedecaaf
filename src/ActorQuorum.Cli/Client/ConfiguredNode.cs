using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.Joining;
using ActorQuorum.Platform;

namespace ActorQuorum.Cli.Client;

/// <summary>
/// The client endpoints and TLS settings that follow from a node's configuration, so that a command can connect with the same configuration
/// files as the node. If the configuration has no <c>node.name</c>, the endpoints are those of all members.
/// </summary>
internal sealed record ConfiguredNode(string[] Endpoints, NodeOptions Options)
{
    /// <exception cref="ConfigurationException">A source is invalid.</exception>
    public static ConfiguredNode Read(SettingSources sources)
    {
        var settings = new MergedSettings(sources);
        var root = settings.ToSection(settings.Resolve(sources.NodeName).Node);
        if (root.Section("node").OptionalText("name") is not null)
        {
            var options = NodeOptionsReader.Load(sources);
            return new([GetOwnEndpoint(options)], options);
        }

        var members = NodeOptionsReader.LoadMembers(sources).Where(member => member.ClientAddress.Length > 0).ToArray();
        var first = NodeOptionsReader.Load(sources with { NodeName = members.FirstOrDefault()?.Name });
        return new([.. members.Select(member => GetScheme(first) + WithoutWildcard(member.ClientAddress))], first);
    }

    public static string GetOwnEndpoint(NodeOptions options)
    {
        var advertised = options.Members.FirstOrDefault(member => member.Name == options.Name)?.ClientAddress
            ?? throw CommandFailedException.Usage("a node that uses the broadcast election does not serve clients.");

        // Prefer the listen address, because behind NAT the advertised address may be reachable only from outside. With TLS, the advertised
        // address is required, because the certificate is valid only for that address.
        var address = options.Server.Tls is null && options.Server.ListenAddresses is [var listen, ..] ? listen : advertised;
        return GetScheme(options) + WithoutWildcard(address);
    }

    /// <summary>Returns client TLS settings that use the node's own certificates, or null if the node serves plaintext.</summary>
    /// <exception cref="CommandFailedException">A file cannot be used.</exception>
    public TlsClient? LoadTls()
    {
        try
        {
            if (Options.Server.Tls is null) return null;
            var authority = NodeTlsClientFactory.GetAuthorities(Options).First();
            return NodeTlsClientFactory.CreateClient(Options, authority, callsItself: Endpoints.Length == 1);
        }
        catch (ArgumentException e)
        {
            throw CommandFailedException.Usage(e.Message, e);
        }
    }

    private static string GetScheme(NodeOptions options) => options.Server.Tls is null ? "" : "https://";

    private static string WithoutWildcard(string address) => HostAndPort.Parse(address).OrLoopback().ToString();
}
