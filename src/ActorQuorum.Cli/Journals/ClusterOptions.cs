using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.JournalFormats;

namespace ActorQuorum.Cli.Journals;

/// <summary>The clusters of a sharded journal whose endpoints were given on the command line.</summary>
/// <param name="Endpoints">The endpoints by cluster name. They override those in the journal's stored cluster map.</param>
/// <param name="TrustsMap">Whether the user's credentials may also be sent to the endpoints in the cluster map.</param>
internal sealed record NamedClusters(Dictionary<string, string[]> Endpoints, bool TrustsMap);

/// <summary>
/// The options <c>--cluster</c> and <c>--trust-map</c>, which tell a command how to reach the other clusters of an Akka.Persistence journal
/// that is sharded over several clusters.
/// </summary>
internal sealed class ClusterOptions : IOptionGroup
{
    private readonly Option<bool> _trustsMap = new("--trust-map")
    {
        Description = "Also send the login and the client certificate to the endpoints recorded in the journal. Any user who can write "
            + "the journal can change them.",
    };

    public Option<string[]> Clusters { get; } = new("--cluster")
    {
        Description = "Connect and log in to a journal's cluster at these endpoints. You can repeat this option.",
        HelpName = "NAME=HOST:PORT,...",
    };

    public IEnumerable<Symbol> Symbols => [Clusters, _trustsMap];

    public NamedClusters GetValue(ParseResult parsed)
    {
        Dictionary<string, string[]> clusters = [];
        foreach (var text in parsed.GetValue(Clusters) ?? [])
        {
            if (text.Split('=', 2) is not [var name, var list] || !PersistenceKeys.IsName(name))
                throw CommandFailedException.Usage("--cluster needs a name and endpoints, such as second=10.0.1.1:2391.");
            clusters[name] = EndpointList.Parse("--cluster", list);
        }

        return new(clusters, parsed.GetValue(_trustsMap));
    }
}
