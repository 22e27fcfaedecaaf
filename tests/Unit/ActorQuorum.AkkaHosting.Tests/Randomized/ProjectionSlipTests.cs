using System.Text;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster.Calls;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Slips of developers and operators. None may leave a wrong view that is healthy.</summary>
public sealed class ProjectionSlipTests : ProjectionFixture
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_view_does_not_depend_on_the_batches(int seed) => Run(() =>
    {
        var random = new Random(seed);
        var sources = Enumerable.Range(0, 20).Select(next => random.Next(next + 1)).ToList();
        List<string> expected = [""];
        foreach (var source in sources) expected.Add($"{expected[source]}x");
        Write(Record("a", 1, sources.Count));
        Start(CopyAsync, batchSize: random.Next(4, 32));

        Enumerable.Range(0, expected.Count).Select(next => Read($"v{next}.") ?? "").ToList().ShouldBe(expected);
        ShouldBe(HealthStatus.Healthy);

        async Task CopyAsync(ProjectionBatch batch)
        {
            var store = seed == 1 ? batch.Services.GetRequiredService<QuorumStore>() : batch.Store;
            foreach (var found in batch.Events)
            {
                var key = $"v{sources[(int)found.SequenceNr - 1]}.";
                var read = seed == 2 ? (await store.RangeAsync(StoreRange.StartingWith(key))).Entries.SingleOrDefault()
                    : await store.GetAsync(key);
                batch.Transaction.Put($"v{found.SequenceNr}.", $"{read?.Value}x");
            }
        }
    });

    [Fact]
    public void An_event_that_writes_a_key_twice_is_refused() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(async batch => batch.Transaction.Put("seen", "70").Put("seen", "130"));

        Read("seen").ShouldBeNull();
        ShouldBe(HealthStatus.Degraded, "event 1 of 'a'.*key");
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Another_store_gets_the_name_only_after_its_removal(bool hasOldOffsets) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        StopHost();
        var lost = StoreRange.StartingWith(hasOldOffsets ? "akka-projections/view/source" : "akka-projections/");
        Cluster.Run(program => program.Store.DeleteAsync(lost));
        Write(Record("a", 2, count: 1));
        Delete(to: 2);

        Start(AppendAsync, set: (options, store) =>
        {
            options.Store = store.WithGatewayDecorator(inner => new OtherCluster(inner));
            options.AcceptsDeletedEvents = true;
        });
        ShouldBe(HealthStatus.Degraded, "another store");
        Operate(admin => admin.RequestResumeAsync(Name, JournalPosition.Start, default));
        (Read("seen"), Count('k')).ShouldBe(("12", 1));

        Operate(admin => admin.RemoveAsync(Name, default));
        Operate(admin => admin.RequestResumeAsync(Name, JournalPosition.Start, default));
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData(1, 30)]
    [InlineData(3, 30)]
    [InlineData(3, 15)]
    public void Deletes_do_not_overfill_the_store(int projections, int ids) => Run(
        seed => new(1, seed, node => node with { Log = node.Log with { DiskQuotaBytes = 1_000_000 } }), () =>
        {
            var names = Enumerable.Range(0, projections).Select(next => $"p{next}").ToList();
            names.ForEach(name => Operate(admin => admin.RequestResumeAsync(name, JournalPosition.Start, default)));
            for (var id = 0; id < ids; id++) Write(Record($"id{id}", 1, count: 1, size: 23_200));

            (DeleteAll() is null).ShouldBe(projections == 1);
            Cluster.RunFor(TimeSpan.FromSeconds(10));
            Cluster.Run(program => program.Store.PutAsync("lock", ""));
            names.Skip(1).ToList().ForEach(name => Operate(admin => admin.RemoveAsync(name, default)));
            DeleteAll().ShouldBeNull();
            (Count('e'), Count('k')).ShouldBe((0, ids));

            Exception? DeleteAll() => Cluster.Run(async program =>
            {
                var all = Task.WhenAll(
                    Enumerable.Range(0, ids).Select(id => new IdDeleter(Route(program), $"id{id}", null).DeleteAsync(1, null, default)));
                return (await Task.WhenAny(all)).Exception;
            });
        });

    [Fact]
    public void An_error_leaves_neither_its_id_nor_its_message_in_the_store() => Run(() =>
    {
        Write(Record("alice", 1, count: 1));
        Start(_ => throw new FormatException("secret"));
        ShouldBe(HealthStatus.Degraded, "alice.*secret");

        var values = Cluster.Run(program => program.Store.RangeAsync(StoreRange.All)).Entries
            .Select(entry => Encoding.Latin1.GetString(entry.Value.Span)).Where(value => value.Contains("It fails")).ToList();
        values.Count.ShouldBe(2);
        values.ShouldAllBe(value => !value.Contains("alice") && !value.Contains("secret"));
    });

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_restore_stops_a_known_projection_but_not_one_that_is_added_later(bool isInBackup, bool continues) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        if (isInBackup)
        {
            Start(AppendAsync);
            StopHost();
        }

        CountWarningsOfNew("earlier", continues).ShouldBe(0);
        var backup = ForeignClusterNode.SaveBackup(Cluster);
        Cluster.Crash(Cluster.Nodes[0]);
        Cluster.Successor = Cluster.RestoreBackup(Cluster.Nodes[0], backup);
        Cluster.Successor.Start();
        Cluster.RunFor(TimeSpan.FromSeconds(25));
        Write(Record("a", 2, count: 1));
        CountWarningsOfNew("later", continues).ShouldBe(continues ? 0 : 1);
        Start(AppendAsync, set: (options, _) => options.ContinuesAfterRestore = continues);
        if (isInBackup && !continues)
        {
            ShouldBe(HealthStatus.Unhealthy, "restore");
            Operate(admin => admin.RequestResumeAsync(Name, null, default));
        }

        ShouldBe(HealthStatus.Healthy);
        Read("seen").ShouldBe("12");
    });

    private int CountWarningsOfNew(string name, bool continues) => Cluster.Run(async program =>
    {
        var warnings = 0;
        var projection = new ProjectionSettings(name, Route(program), program.Store, null, _ => Task.CompletedTask)
        {
            ContinuesAfterRestore = continues, Failed = _ => warnings++,
        };
        await ProjectionCoordination.OpenAsync(projection, default);
        return warnings;
    });
}
