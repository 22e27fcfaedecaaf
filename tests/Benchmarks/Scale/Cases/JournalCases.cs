using System.Data.Common;
using ActorQuorum.AkkaHosting;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorQuorum.Benchmarks.Scale.Trial;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>
/// The Akka.Persistence journal and its projections, which etcd does not have. The size is the number of events, unless a case names
/// something else.
/// </summary>
internal static class JournalCases
{
    private const int Events = 2000;
    private const int Ids = 100;

    public static ScaleCase[] All { get; } =
    [
        WithSystem("journal-append", 1000, Via.DotNet, (trial, system) =>
            trial.MeasureAsync(trial.Size, () => PersistAsync(trial, system, Ids, trial.Size / Ids))),
        WithSystem("journal-actors", 500, Via.DotNet, (trial, system) =>
            trial.MeasureAsync(trial.Size, () => PersistAsync(trial, system, trial.Size, eventsEach: 1))),
        WithSystem("journal-replay", 300, Via.DotNet, async (trial, system) =>
        {
            var id = (await FillAsync(trial, ids: 1))[0];
            await trial.RepeatAsync(() => JournalBenchmark.ReplayAsync(system, id, trial.Size));
        }),
        WithSystem("journal-by-tag", Events, Via.DotNet, async (trial, system) =>
        {
            await FillAsync(trial, Ids);
            await trial.RepeatAsync(async () =>
                Check(await CountAsync(system, GetQueries(system).CurrentEventsByTag(trial.Name, Offset.NoOffset())), trial.Size));
        }),
        WithSystem("journal-ids", Events, Via.Client, async (trial, system) =>
        {
            await FillAsync(trial, ids: trial.Size);
            await trial.RepeatAsync(() => CountAsync(system, GetQueries(system).CurrentPersistenceIds()));
        }),
        WithSystem("journal-live-queries", 200, Via.Client, (trial, system) => trial.MeasureEachAsync(
            trial.CreateKeys(trial.Size),
            id => Task.WhenAll(
                CountAsync(system, GetQueries(system).EventsByPersistenceId(id, 0, long.MaxValue).Take(1)),
                JournalBenchmark.PersistAsync(system, id, 1)),
            callers: trial.Size)),
        WithSystem("journal-erase", 300, Via.Client, async (trial, system) =>
        {
            var id = (await FillAsync(trial, ids: 1))[0];
            await trial.MeasureAsync(trial.Size, async () => Check((await new JournalAdmin(system).EraseAsync(id)).Events, trial.Size));
        }),

        // An item is the erasure of a small persistence ID, among the events of others.
        WithSystem("journal-erase-among", Events, Via.Client, async (trial, system) => await trial.MeasureEachAsync(
            (await FillAsync(trial, ids: trial.Size / 10))[..10], id => new JournalAdmin(system).EraseAsync(id), callers: 1)),

        // The size is the number of persistence IDs, each with a snapshot of 1 KiB.
        WithSystem("journal-snapshot-save", 500, Via.DotNet, (trial, system) =>
            trial.MeasureEachAsync(trial.CreateKeys(trial.Size), id => SaveSnapshotAsync(trial, system, id))),
        WithSystem("journal-snapshot-load", 500, Via.DotNet, async (trial, system) =>
        {
            var ids = trial.CreateKeys(trial.Size);
            await trial.ForEachAsync(ids, id => SaveSnapshotAsync(trial, system, id));
            await trial.SampleAsync(ids, id => LoadSnapshotAsync(trial, system, id));
        }),

        // The size is that of one snapshot in KiB, which is stored in chunks.
        WithSystem("journal-snapshot-save-big", 1000, Via.DotNet, (trial, system) =>
            trial.MeasureAsync(trial.Size, () => SaveSnapshotAsync(trial, system, trial.Name, kibibytes: trial.Size))),
        WithSystem("journal-snapshot-load-big", 1000, Via.DotNet, async (trial, system) =>
        {
            await SaveSnapshotAsync(trial, system, trial.Name, kibibytes: trial.Size);
            await trial.RepeatAsync(() => LoadSnapshotAsync(trial, system, trial.Name, kibibytes: trial.Size));
        }),

        // The size is the number of snapshots that one persistence ID accumulates. An item is a save, and a load of the newest snapshot.
        WithSystem("journal-snapshot-history", 50, Via.DotNet, (trial, system) => trial.MeasureAsync(trial.Size, async () =>
        {
            for (var sequenceNr = 1; sequenceNr <= trial.Size; sequenceNr++)
            {
                await SaveSnapshotAsync(trial, system, trial.Prefix, sequenceNr);
                await LoadSnapshotAsync(trial, system, trial.Prefix);
            }
        })),
        Create("projection-catch-up", 1000, Via.DotNet, trial => CatchUpAsync(trial, _ => Task.CompletedTask, database: null)),

        // A projection reads several hundred events ahead before the measurement begins, so the usual size must be far above that.
        Create("projection-sql", 4000, Via.DotNet, CatchUpIntoSqliteAsync),

        // The size is the number of running projections, whose tags no event has. The cost includes their polling, once a second.
        BesideProjections("beside-projections", (trial, _, items) => trial.MeasureEachAsync(
            trial.Random.GetItems(trial.CreateKeys(100), items), key => trial.Store.PutAsync(key, key), callers: 4)),
        BesideProjections("journal-beside-projections", (trial, system, items) =>
            trial.MeasureAsync(items, () => PersistAsync(trial, system, actors: 4, items / 4))),

        // The size is the number of registered projections.
        Create("aq-journal-projections", 10, Via.Aq, async trial =>
        {
            var host = await StartProjectionsAsync(trial);
            await trial.WaitUntilAsync(async () => await trial.RunAqAsync("journal", "projections") > trial.Size);
            await host.StopAsync();
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync("journal", "projections"));
        }),
    ];

    /// <summary>Stores <see cref="Trial.Size"/> events whose tag is the trial's name, and returns their persistence IDs.</summary>
    public static async Task<string[]> FillAsync(Trial trial, int ids)
    {
        var names = trial.CreateKeys(ids);
        await JournalGrowthBenchmark.FillAsync(trial.Store, names, 0, trial.Size, [trial.Name]);
        return names;
    }

    public static ScaleCase Create(string name, int size, Via interfaces, Func<Trial, Task> run) =>
        new(name, size, interfaces, run) { RunsOnEtcd = false };

    private static ScaleCase WithSystem(string name, int size, Via interfaces, Func<Trial, ActorSystem, Task> run) =>
        Create(name, size, interfaces, async trial =>
        {
            var host = await StartAsync(trial, _ => { });
            var system = host.Services.GetRequiredService<ActorSystem>();
            await JournalBenchmark.PersistAsync(system, trial.Name, 1);
            await run(trial, system);
            await host.StopAsync();
        });

    /// <summary>
    /// The projections start together, and so poll in one burst each second. The items take seconds, because a measurement that is shorter
    /// than that period would be charged with a whole burst, or with none.
    /// </summary>
    private static ScaleCase BesideProjections(string name, Func<Trial, ActorSystem, int, Task> measure) =>
        Create(name, 10, Via.Client, async trial =>
        {
            var host = await StartProjectionsAsync(trial);
            var system = host.Services.GetRequiredService<ActorSystem>();
            await JournalBenchmark.PersistAsync(system, trial.Name, 1);

            // The host waits only for the registrations. The workers' start and the first reports follow within one poll.
            if (!trial.IsWarmUp) await Task.Delay(TimeSpan.FromSeconds(1.2), trial.Ended);
            await measure(trial, system, trial.IsWarmUp ? 4 : 4000);
            await host.StopAsync();
        });

    private static async Task CatchUpAsync(Trial trial, Func<ProjectionBatch, Task> handle, DbDataSource? database)
    {
        await FillAsync(trial, Ids);
        var (handled, finished) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        var measuring = new TaskCompletionSource();
        var query = ProjectionQuery.ByTag(trial.Name);
        var host = await StartAsync(
            trial, akka => akka.WithQuorumProjection(trial.Name, query, HandleAsync, options => options.Database = database));
        await trial.MeasureAsync(trial.Size, () =>
        {
            measuring.SetResult();
            return finished.Task;
        });
        await host.StopAsync();

        async Task HandleAsync(ProjectionBatch batch)
        {
            await measuring.Task;
            await handle(batch);
            handled += batch.Events.Count;
            if (handled == trial.Size) finished.SetResult();
        }
    }

    /// <summary>The caller's columns include SQLite, which runs in this process.</summary>
    private static async Task CatchUpIntoSqliteAsync(Trial trial)
    {
        await using var database = SqliteFactory.Instance.CreateDataSource($"Data Source={trial.Target.Files.GetPath($"{trial.Name}.db")}");
        await ExecuteAsync("pragma journal_mode = wal");
        await ExecuteAsync("create table events (id text, number integer, event blob)");
        await CatchUpAsync(trial, InsertAsync, database);
        Check((long)(await ExecuteAsync("select count(*) from events"))!, trial.Size);

        async Task<object?> ExecuteAsync(string statement)
        {
            await using var command = database.CreateCommand(statement);
            return await command.ExecuteScalarAsync();
        }

        static async Task InsertAsync(ProjectionBatch batch)
        {
            foreach (var envelope in batch.Events)
            {
                await using var insert = batch.DbTransaction.Connection!.CreateCommand();
                insert.Transaction = batch.DbTransaction;
                insert.CommandText = "insert into events values ($id, $number, $event)";
                insert.Parameters.Add(new SqliteParameter("$id", envelope.PersistenceId));
                insert.Parameters.Add(new SqliteParameter("$number", envelope.SequenceNr));
                insert.Parameters.Add(new SqliteParameter("$event", envelope.Event));
                await insert.ExecuteNonQueryAsync();
            }
        }
    }

    private static Task<IHost> StartAsync(Trial trial, Action<AkkaConfigurationBuilder> configure) => trial.StartHostAsync(services =>
        services.AddAkka("bench", akka =>
            configure(akka.AddHocon("akka.loglevel = ERROR", HoconAddMode.Prepend).WithQuorum(trial.Store).WithQuorumPersistence())));

    private static Task<IHost> StartProjectionsAsync(Trial trial) => StartAsync(trial, akka =>
    {
        foreach (var name in trial.CreateNames(trial.Size))
            akka.WithQuorumProjection(name, ProjectionQuery.ByTag(name), _ => Task.CompletedTask);
    });

    private static Task PersistAsync(Trial trial, ActorSystem system, int actors, int eventsEach) =>
        Task.WhenAll(trial.CreateKeys(actors).Select(id => JournalBenchmark.PersistAsync(system, id, eventsEach)));

    private static Task<SaveSnapshotSuccess> SaveSnapshotAsync(
        Trial trial, ActorSystem system, string id, long sequenceNr = 1, int kibibytes = 1) => GetSnapshotStore(system)
        .Ask<SaveSnapshotSuccess>(new SaveSnapshot(new(id, sequenceNr, DateTime.UtcNow), new byte[kibibytes << 10]), trial.Ended);

    private static async Task LoadSnapshotAsync(Trial trial, ActorSystem system, string id, int kibibytes = 1)
    {
        var request = new LoadSnapshot(id, SnapshotSelectionCriteria.Latest, long.MaxValue);
        var loaded = await GetSnapshotStore(system).Ask<LoadSnapshotResult>(request, trial.Ended);
        Check(((byte[])loaded.Snapshot.Snapshot).Length, kibibytes << 10);
    }

    private static IActorRef GetSnapshotStore(ActorSystem system) =>
        Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor("");

    private static QuorumReadJournal GetQueries(ActorSystem system) =>
        system.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier);

    private static Task<int> CountAsync<T>(ActorSystem system, Source<T, Akka.NotUsed> source) =>
        source.RunAggregate(0, (count, _) => count + 1, system.Materializer());
}
