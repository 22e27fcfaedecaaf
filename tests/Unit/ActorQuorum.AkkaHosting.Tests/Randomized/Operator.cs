using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Compares an application's view with its actors, and uses the tools for its journal.</summary>
internal sealed class Operator(SimulatedCluster cluster, Application application)
{
    /// <summary>A healthy view must equal the actors. Any other one needs a reason, and must be right after the decision.</summary>
    public void Check(string? reason = null, string? tableReason = null)
    {
        application.IsWriting = false;
        cluster.RunFor(TimeSpan.FromSeconds(12));
        var states = Application.Ids.ToDictionary(id => id, id => application.Hosts[0].Run(program => application.UseAsync(program, id)));
        CheckTable(states, tableReason);
        var reports = application.Hosts.ConvertAll(host => host.Run(program => Application.CheckAsync(program.Services, true)));
        if (reports.Exists(report => report.Status == HealthStatus.Healthy))
        {
            foreach (var (id, state) in states) (application.View.Rows.GetValueOrDefault(id).State ?? "").ShouldBe(state, $"healthy: {id}");
            reports.ShouldAllBe(report => report.Status == HealthStatus.Healthy);
        }
        else
        {
            var mayLose = application.MaxKeptBytes < 10_000 && reports[0].Description!.Contains("MaxKeptBytes");
            if (!mayLose) reports[0].Description!.ShouldContain(reason ?? "no problem", customMessage: reports[0].Description);
            Decide(Application.Projection, states);
            Check();
        }

        application.IsWriting = true;
    }

    /// <summary>Exports an id, edits its last event, erases the id, and imports it.</summary>
    public void Repair(string id)
    {
        application.IsWriting = false;
        cluster.RunFor(TimeSpan.FromSeconds(6));
        application.Hosts[0].Run(program => application.UseAsync(program, id, "?"));
        cluster.RunFor(TimeSpan.FromSeconds(3));
        cluster.Run(async program =>
        {
            var journal = Open(program.Store);
            var items = await ListAsync(new JournalExport(journal.Router, journal).ReadIdAsync(id, default));
            var bytes = items.OfType<ExportedEvent>().Last().Event.Payload.Bytes;
            bytes[Array.LastIndexOf(bytes, (byte)'?')] = (byte)'!';
            await new IdEraser(journal.Router, id) { RequireExportedAsync = () => Task.CompletedTask }.EraseAsync(false, default);
            await new JournalImport(journal.Router, journal, () => items).RunAsync(default);
        });
    }

    public void ExportWhileSaving() => application.Hosts[0].Run(async program =>
    {
        await application.UseAsync(program, Account.Meter, "a");
        var saving = SaveAsync();
        for (var journal = Open(program.Store); !saving.IsCompleted;)
        {
            var items = await ListAsync(new JournalExport(journal.Router, journal).ReadAllAsync(default));
            items.ShouldContain(item => item is ExportedSnapshot && item.PersistenceId == Account.Meter);
        }

        await saving;

        async Task SaveAsync()
        {
            for (var i = 0; i < 30; i++)
                await Task.WhenAll("bcde".Select(next => application.UseAsync(program, Account.Meter, $"{next}")));
        }
    });

    public static async Task<List<T>> ListAsync<T>(IAsyncEnumerable<T> export)
    {
        List<T> items = [];
        await foreach (var item in export) items.Add(item);
        return items;
    }

    public MultiClusterSnapshots Open(QuorumStore store)
    {
        var links = new ClusterConnections(new Dictionary<string, QuorumStore> { [JournalMap.FirstClusterName] = store }, _ => store);
        var router = new JournalRouter(links, new(application.Name));
        return new(router, chunkBytes: 1024, _ => router);
    }

    /// <summary>The SQL read model must equal the actors unless it names the given reason, and must do so after the decision.</summary>
    private void CheckTable(Dictionary<string, string> states, string? reason)
    {
        var reports = application.Hosts.ConvertAll(host =>
            host.Run(program => Application.CheckAsync(program.Services, Application.SqlProjection)));
        if (reports.TrueForAll(report => report.Status == HealthStatus.Healthy))
        {
            foreach (var (id, state) in states) application.Table[id].ShouldBe(state, $"the healthy table's row of {id}");
            return;
        }

        reports.ForEach(report => report.Description!.ShouldContain(reason ?? "no problem", customMessage: report.Description));
        Decide(Application.SqlProjection, states);
        cluster.RunFor(TimeSpan.FromSeconds(8));
        CheckTable(states, reason: null);
    }

    /// <summary>Deleted events cannot be read again, so such a read model is filled from the actors.</summary>
    private void Decide(string name, Dictionary<string, string> states) => application.Hosts[0].Run(async program =>
    {
        var admin = new ProjectionAdmin(Open(program.Services.GetRequiredService<QuorumStore>()).Router);
        await admin.StopAsync(name, default);
        while (await admin.ReadAsync(name, default) is [{ IsIdle: false }]) await Task.Delay(TimeSpan.FromMilliseconds(200), program.Time);
        await Task.Delay(TimeSpan.FromSeconds(1), program.Time);
        var filled = states.Where(_ => application.Deletes);
        if (name == Application.SqlProjection)
        {
            application.Table.Execute("delete from states");
            foreach (var (id, state) in filled) application.Table.Execute($"insert into states values ('{id}', '{state}')");
        }
        else
        {
            application.View.Acknowledged.Clear();
            application.View.Rows.Clear();
            foreach (var (id, state) in filled) application.View.Rows[id] = (state.Length, state);
        }

        await admin.RequestResumeAsync(name, application.Deletes ? await admin.FindEndAsync(default) : JournalPosition.Start, default);
    });
}
