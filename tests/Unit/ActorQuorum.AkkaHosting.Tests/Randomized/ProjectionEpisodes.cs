using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Projections;
using ActorQuorum.TestKit.Cluster;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Ordinary events, during which every replica stays ready and each projection progresses unless an operator stops it.</summary>
internal sealed class ProjectionEpisodes(SimulatedCluster cluster, Application shop)
{
    private const string Audit = "audit";

    private readonly Operator _operator = new(cluster, shop);
    private int _customers;

    public static string[] Names { get; } = ["rename", "remove", "change query", "rebuild", "import", "erase", "erase while stopped"];

    /// <summary>Deploys an additional projection, and then runs one of the <see cref="Names"/>.</summary>
    public void Run(string name)
    {
        shop.MustStayReady = true;
        ProjectionQuery[] queries = [ProjectionQuery.ByTag(Account.Tag), ProjectionQuery.AllEvents];
        cluster.Random.Shuffle(queries);
        Deploy(Audit, queries[0]);
        Action episode = name switch
        {
            "rename" => () => Retire(successor: "renamed"),
            "remove" => () => Retire(successor: null),
            "change query" => () => Deploy(Audit, queries[1], version: 1),
            "rebuild" => Rebuild,
            "import" => Import,
            _ => () => Erase(isStopped: name != "erase"),
        };
        episode();
        RequireProgress();
        _operator.Check();
        foreach (var extra in shop.Extras.Keys)
        {
            var report = shop.Hosts[0].Run(program => Application.CheckAsync(program.Services, extra));
            report.Status.ShouldBe(HealthStatus.Healthy, $"code that declares its intent needs no operator: {report.Description}");
        }

        shop.MustStayReady = false;
    }

    private void Deploy(string? projection, ProjectionQuery query, int version = 0)
    {
        shop.ExtrasVersion = version;
        shop.Extras.Clear();
        if (projection is not null) shop.Extras[projection] = query;
        foreach (var old in shop.Hosts.ToList())
        {
            shop.AddHost();
            RequireProgress();
            cluster.Stop(old);
            cluster.RunUntil(() => !old.IsRunning, "the old host has stopped");
            shop.Hosts.Remove(old);
        }
    }

    private void Retire(string? successor)
    {
        shop.Warnings.Where(IsAbandoned).ShouldBeEmpty("a running projection must not be reported as abandoned");
        Deploy(successor, ProjectionQuery.AllEvents);
        AddCustomer("abcd");
        if (shop.Deletes) cluster.RunUntil(() => shop.Warnings.Exists(IsAbandoned), "the log names the abandoned projection", 10);
        Operate(admin => admin.RemoveAsync(Audit, default));

        static bool IsAbandoned(string warning) => warning.Contains(Audit) && warning.Contains("No replica runs it");
    }

    private void Rebuild()
    {
        var id = AddCustomer();
        var removes = cluster.Random.Next(2) == 0;
        Operate(admin => removes ? admin.RemoveAsync(Audit, default) : admin.StopAsync(Audit, default));
        shop.Handled.Clear();
        Operate(admin => admin.RequestResumeAsync(Audit, JournalPosition.Start, default));
        RequireHandled(id);
    }

    private void Import()
    {
        var id = AddCustomer();
        RequireHandled(id);
        shop.Hosts[0].Run(async program =>
        {
            var journal = _operator.Open(program.Store);
            var items = await Operator.ListAsync(new JournalExport(journal.Router, journal).ReadIdAsync(id, default));
            await EraseAsync(program, id);
            var file = items.OfType<ExportedEvent>().Select(next => new ExportedEvent(new(FoundEvent.NoOffset, "imported", next.Event)));
            await new JournalImport(journal.Router, journal, () => file) { Choice = ProjectionsOnImport.Deliver }.RunAsync(default);
        });
        RequireHandled("imported");
    }

    private void Erase(bool isStopped)
    {
        if (isStopped) Operate(admin => admin.StopAsync(Audit, default));
        shop.View.IsDown = true;
        var id = AddCustomer(cluster.Random.Next(2) == 0 || shop.MaxKeptBytes < 10_000 ? "f" : "ff");
        var erased = shop.Hosts[0].Run(async program =>
        {
            var erasing = EraseAsync(program, id);
            await Task.Delay(TimeSpan.FromSeconds(2), program.Time);
            shop.View.IsDown = false;
            return await erasing;
        });
        shop.View.Rows.Keys.ShouldContain(id, "an erasure must wait for a projection that is two seconds behind");
        erased.OvertakenProjections.Contains(Audit).ShouldBe(isStopped, $"only a stopped projection misses the events: {erased.Remains}");

        // The first order ends the stop, and the second accepts the missed events.
        for (var order = 0; isStopped && order < 2; order++) Operate(admin => admin.RequestResumeAsync(Audit, null, default));
        cluster.RunUntil(() => shop.Table[id] == "" && !shop.Handled.Contains((Audit, id)), "the callbacks have removed the ID", 15);
    }

    private static Task<ErasedId> EraseAsync(ProgramContext program, string id) =>
        new JournalAdmin(program.Services.GetRequiredService<ActorSystem>()).EraseAsync(id);

    private string AddCustomer(string letters = "a")
    {
        var id = $"customer-{++_customers}";
        shop.Hosts[^1].Run(program => shop.UseAsync(program, id, letters));
        return id;
    }

    /// <summary>Uses several persistence IDs, so that the slices of different replicas get events.</summary>
    private void RequireProgress() => Enumerable.Range(0, 6).Select(_ => AddCustomer()).ToList().ForEach(RequireHandled);

    private void RequireHandled(string id) => cluster.RunUntil(
        () => shop.View.Rows.ContainsKey(id) && shop.Extras.Keys.All(name => shop.Handled.Contains((name, id))),
        $"each projection has handled '{id}'", withinSeconds: 15);

    private void Operate(Func<ProjectionAdmin, Task> command)
    {
        cluster.Run(program => command(new(_operator.Open(program.Store).Router)));
        cluster.RunFor(TimeSpan.FromSeconds(3));
    }
}
