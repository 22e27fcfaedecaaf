using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.ScaleOut;

namespace ActorQuorum.Cli.Doctor;

/// <summary>
/// The checks of <c>aq doctor</c> for the Akka.Persistence journals in a cluster. It checks the projections of each journal. If a journal
/// is sharded over several clusters, it also checks the map of those clusters and examines the members of each.
/// </summary>
/// <param name="etcd">The client for the cluster at the command's endpoints.</param>
/// <param name="named">The endpoints of other clusters that were given on the command line.</param>
/// <param name="timeout">The timeout of each call.</param>
internal sealed class JournalChecks(EtcdClient etcd, NamedClusters named, TimeSpan timeout)
{
    private const int MaxJournals = 100;

    private readonly HashSet<string> _examinedEndpoints = [];

    /// <summary>Runs the checks. The list is empty if no journal has projections or several clusters.</summary>
    public async Task<List<Check>> RunAsync()
    {
        List<Check> checks = [];
        foreach (var prefix in await ListJournalsAsync())
        {
            try
            {
                using var connection = await JournalConnection.OpenAsync(etcd, new(prefix), named, acceptsAnyMap: true);
                if (connection.Router.Topology?.Map is not null) checks.AddRange(await CheckAsync(connection));
                if (await ProjectionCheck.RunAsync(connection.Router) is { } projections) checks.Add(projections);
            }
            catch (Exception e) when (e is QuorumException or StaleRouteException)
            {
                // The user lacks permission to read this journal, or the quorum is lost, which the other checks report.
            }
            catch (InvalidDataException corruption)
            {
                checks.Add(new("journal"));
                checks[^1].Fail($"The cluster map of journal '{prefix}' cannot be read.", corruption.Message);
            }
        }

        return checks;
    }

    private async Task<List<string>> ListJournalsAsync()
    {
        try
        {
            return await JournalBrowser.ListJournalsAsync(new(etcd.Store())).Take(MaxJournals).ToListAsync();
        }
        catch (QuorumException e)
        {
            return e.Cause == FailureCause.NotPermitted ? [PersistenceKeys.DefaultPrefix] : [];
        }
    }

    private async Task<List<Check>> CheckAsync(JournalConnection connection)
    {
        var clusters = await JournalStatusPoll.RunAsync(connection.Router, timeout, CancellationToken.None);
        var prefix = connection.Router.Keys.Prefix;
        var check = new Check("journal");
        check.Facts.Add($"'{prefix}' has {string.Join(", ", clusters.Select(cluster => $"{cluster.Slices} slices on {cluster.Name}"))}");
        List<Task<IEnumerable<Check>>> others = [];
        foreach (var cluster in clusters)
        {
            var isReachable = cluster.Endpoints.Count > 0 || connection.Router.Connections.IsConfigured(cluster.Name);
            var lacksLogin = EtcdErrors.Mentions(cluster.Problem?.Message, ErrorCode.NoUser)
                || cluster.Problem?.Message.Contains(JournalConnection.NoCertificateAdvice) == true;
            if (cluster.Problem is { } problem && isReachable && !lacksLogin)
                check.Fail($"{problem.Message.TrimEnd('.')}.", $"Until then, only this cluster's slices of '{prefix}' are unavailable.");

            // A slice is a hash bucket of persistence IDs. Planned slices have yet to move to this cluster.
            if (cluster.PlannedSlices > 0)
                check.Fail($"Adding cluster '{cluster.Name}' has not finished.", "Run the same `aq journal grow` again.");
            if (!isReachable) check.Unchecked.Add($"{cluster.Name} (no endpoints are recorded)");
            else if (lacksLogin)
                check.Unchecked.Add($"{cluster.Name} (it needs a login or a certificate: pass them, and --cluster or --trust-map)");
            else if (_examinedEndpoints.Add($"{cluster.Name} {string.Join(',', cluster.Endpoints)}"))
                others.Add(ExamineAsync(connection, cluster));
        }

        return [check, .. (await Task.WhenAll(others)).SelectMany(found => found)];
    }

    private async Task<IEnumerable<Check>> ExamineAsync(JournalConnection connection, JournalClusterStatus cluster)
    {
        try
        {
            var client = connection.Connect(cluster.Name, cluster.Endpoints);
            var members = await new MemberExaminer(client, timeout).ExamineAllAsync();
            List<Check> checks = [.. cluster.Name == connection.EntryName ? [] : ClusterChecks.Run(client, members)];

            // Warn if the map lists only one member of a multi-member cluster, which is a single point of failure. The first cluster is
            // exempt, because applications find it through their own settings instead of the map.
            var isFoundByMap = cluster.Name != JournalMap.FirstClusterName && members.Length > 1;
            if (isFoundByMap && cluster.Endpoints is [var only] && Array.Exists(members, member => member.Address == only))
            {
                checks.Add(new("endpoints"));
                checks[^1].Fail(
                    $"The journal knows only one of {members.Length} members, {only}. If that member fails, applications cannot reach the "
                    + "cluster.",
                    $"Run `aq journal accept {cluster.Name} {string.Join(',', members.Select(member => member.Address))}`.");
            }

            foreach (var check in checks) check.Cluster = cluster.Name;
            return checks;
        }
        catch (CommandFailedException e)
        {
            var failed = new Check("members") { Cluster = cluster.Name };
            failed.Fail(e.Message, $"Run `aq doctor` with the endpoints and the login of cluster '{cluster.Name}'.");
            return [failed];
        }
    }
}
