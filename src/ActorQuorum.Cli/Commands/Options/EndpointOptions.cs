using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Sources;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>
/// The options that tell a client command where the nodes are and how to connect to them. The endpoints come from the first of these
/// sources: <c>--endpoints</c>, a configuration on the command line, <c>AQ_ENDPOINTS</c> or <c>ETCDCTL_ENDPOINTS</c>, a node configuration
/// in environment variables, and the default addresses.
/// </summary>
/// <param name="description">The start of the help text for <c>--endpoints</c>.</param>
internal sealed class EndpointOptions(string description) : IOptionGroup
{
    private readonly Option<string[]> _endpoints = new("--endpoints")
    {
        Description = $"{description} [default: ${string.Join(" or $", EndpointList.Variables)}, else the configured node, "
            + $"else {string.Join(',', EndpointList.Default)}].",
        HelpName = "HOST:PORT,...",
        CustomParser = EndpointList.Parse,
    };

    // The options for TLS have the names that etcdctl uses.
    private readonly Option<string?> _authority = FileOption(
        "--cacert",
        $"The certificate of the CA that signed the nodes' certificates "
        + $"[default: ${TlsClient.AuthorityVariable}, or the system trust store].");

    private readonly Option<string?> _certificate =
        FileOption("--cert", $"The client certificate [default: ${TlsClient.CertificateVariable}].");

    private readonly Option<string?> _key = FileOption("--key", $"The private key of --cert [default: ${TlsClient.KeyVariable}].");
    private readonly ConfigurationOptions _configuration = new();

    public IEnumerable<Symbol> Symbols => [_endpoints, _authority, _certificate, _key, .. _configuration.Symbols];

    public string[] GetEndpoints(ParseResult parsed) => Find(parsed).Endpoints;

    /// <summary>Loads the settings of the one node that the configuration names.</summary>
    public NodeOptions LoadNode(ParseResult parsed) => _configuration.Load(parsed);

    /// <summary>Reads the given TLS files, or else those of the configured node. Returns null if there are none.</summary>
    /// <exception cref="CommandFailedException">A file cannot be used.</exception>
    public TlsClient? LoadTls(ParseResult parsed) =>
        TlsClient.Load(parsed.GetValue(_authority), parsed.GetValue(_certificate), parsed.GetValue(_key)) ?? Find(parsed).Node?.LoadTls();

    private static Option<string?> FileOption(string name, string description) =>
        new(name) { Description = description, HelpName = "FILE" };

    /// <summary>
    /// Whether the settings include a cluster's ID and members. A configuration error is then reported, because falling back to the default
    /// endpoints could reach a different cluster.
    /// </summary>
    private static bool NamesCluster(SettingSources sources)
    {
        var keys = sources.Layers.SelectMany(layer => layer).SelectMany(setting => setting.Path).Select(KeyNames.Normalize).ToHashSet();
        return keys.Contains("id") && keys.Contains("members");
    }

    private (string[] Endpoints, ConfiguredNode? Node) Find(ParseResult parsed)
    {
        var isNamed = _configuration.GetName(parsed) is not null;
        if (isNamed && !_configuration.HasSource(parsed))
            throw CommandFailedException.Usage("-n needs --config. If -n is an option of a command to run, put that command after --.");
        var node = isNamed || _configuration.IsGiven(parsed) ? ConfiguredNode.Read(_configuration.GetSources(parsed)) : null;
        if ((parsed.GetValue(_endpoints) is [_, ..] given ? given : node?.Endpoints ?? EndpointList.FromEnvironment()) is { } endpoints)
            return (endpoints, node);
        try
        {
            node = _configuration.HasSource(parsed) ? ConfiguredNode.Read(_configuration.GetSources(parsed)) : null;
        }
        catch (ConfigurationException) when (!NamesCluster(_configuration.GetSources(parsed)))
        {
            // Fall back to the default endpoints. The environment variables may hold only part of an application's settings, with the rest
            // in a file that this command was not given.
        }

        return (node?.Endpoints ?? EndpointList.Default, node);
    }
}
