using ActorQuorum.Client;
using ActorQuorum.JournalFormats;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// Builds the client options for a cluster that an application knows only from the journal's map. Any writer of the journal can change the
/// endpoints in that map, so they get a login or a client certificate only if the application has named them.
/// </summary>
/// <remarks>
/// <see cref="JournalClusters.ConfigureClient"/> names endpoints by replacing the recorded ones, or by comparing them with its own list.
/// The options that it returns do not show a comparison, so a callback that adds credentials is called again with a decoy address, alone
/// and beside the recorded ones. If it would send the credentials there too, it is rejected. The decoy is never contacted.
/// </remarks>
internal static class RecordedEndpoints
{
    private const string DecoyHost = "unnamed.invalid";

    /// <exception cref="QuorumException">The callback adds credentials for whichever endpoints the journal has recorded.</exception>
    public static QuorumClientOptions Configure(JournalCluster cluster, Func<string, QuorumClientOptions, QuorumClientOptions>? callback)
    {
        var options = Call(cluster.Endpoints);
        if (!HasCredentials(options)) return options;

        // Only the decoy's host differs, so that checking the scheme or the port does not count as naming an endpoint.
        var first = cluster.Endpoints.Split(',')[0];
        var scheme = first.StartsWith("https://", StringComparison.OrdinalIgnoreCase) ? "https://" : "";
        var decoy = $"{scheme}{DecoyHost}:{first.Split(':')[^1]}";
        if (!TrustsDecoy(decoy) && !TrustsDecoy($"{cluster.Endpoints},{decoy}")) return options;
        throw new QuorumException(
            QuorumError.Refused,
            "ConfigureClient adds a login or a certificate for endpoints that come only from the journal's map, which any writer of the "
            + "journal can change. Set Endpoints in ConfigureClient, or name the cluster with JournalClusters.Add");

        QuorumClientOptions Call(string endpoints)
        {
            var recorded = new QuorumClientOptions { Endpoints = [endpoints] };
            return callback?.Invoke(cluster.Name, recorded) ?? recorded;
        }

        bool TrustsDecoy(string endpoints)
        {
            try
            {
                var result = Call(endpoints);
                return HasCredentials(result) && result.Endpoints.Any(each => each.Contains(DecoyHost, StringComparison.OrdinalIgnoreCase));
            }
            catch (Exception)
            {
                // A callback can reject unknown endpoints with any exception.
                return false;
            }
        }
    }

    private static bool HasCredentials(QuorumClientOptions options) => options.User is not null || options.CertificateFile is not null;
}
