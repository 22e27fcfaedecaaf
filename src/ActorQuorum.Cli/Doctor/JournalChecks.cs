using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Cli.Doctor;

/// <summary>Checks the journals that this cluster shares with others, and then the members of those others.</summary>
/// <param name="etcd">This cluster.</param>
/// <param name="timeout">The limit for each call.</param>
/// <param name="examine">Runs the checks of one cluster.</param>
internal sealed class JournalChecks(EtcdClient etcd, TimeSpan timeout, Func<EtcdClient, Task<IReadOnlyList<Check>>> examine)
{
    private const int MaxJournals = 100;

    private readonly HashSet<string> _examinedEndpoints = [];

    /// <summary>Returns nothing if no journal has several clusters.</summary>
    public async Task<List<Check>> RunAsync()
    {
        List<Check> checks = [];
        foreach (var prefix in await ListJournalsAsync())
        {
            try
            {
                using var connection = await JournalConnection.OpenAsync(etcd, new(prefix), []);
                if (connection.Router.Current?.Map is not null) checks.AddRange(await CheckAsync(connection));
            }
            catch (QuorumException)
            {
                // The user may not read this journal, or the quorum is lost. The other checks report that.
            }
            catch (InvalidDataException damage)
            {
                checks.Add(new("journal"));
                checks[^1].Fail($"The map of '{prefix}' cannot be read.", damage.Message);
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
        var clusters = await JournalSurvey.RunAsync(connection.Router, timeout, CancellationToken.None);
        var prefix = connection.Router.Keys.Prefix;
        var check = new Check("journal");
        check.Facts.Add($"'{prefix}' has {string.Join(", ", clusters.Select(cluster => $"{cluster.Slices} slices on {cluster.Name}"))}");
        List<Task<IEnumerable<Check>>> others = [];
        foreach (var cluster in clusters)
        {
            if (cluster.Problem is { } problem && (cluster.Endpoints.Count > 0 || cluster.Name == connection.EntryName))
                check.Fail($"{problem.Message.TrimEnd('.')}.", $"Its slices of '{prefix}' wait until then. The others go on.");
            if (cluster.PlannedSlices > 0)
                check.Fail($"Adding cluster '{cluster.Name}' has not finished.", "Run the same `aq journal grow` again.");
            if (cluster.Name == connection.EntryName) continue;
            if (cluster.Endpoints.Count == 0) check.Unchecked.Add($"{cluster.Name} (no endpoints are recorded)");
            else if (_examinedEndpoints.Add(string.Join(',', cluster.Endpoints))) others.Add(ExamineAsync(connection, cluster));
        }

        return [check, .. (await Task.WhenAll(others)).SelectMany(found => found)];
    }

    private async Task<IEnumerable<Check>> ExamineAsync(JournalConnection connection, JournalClusterStatus cluster)
    {
        try
        {
            var checks = await examine(connection.Connect(cluster.Endpoints));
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
