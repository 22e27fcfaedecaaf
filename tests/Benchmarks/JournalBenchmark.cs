using System.Diagnostics;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Benchmarks.Harness;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Npgsql;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Compares the journal with plain puts on the same three nodes, and with PostgreSQL. Each writer waits for one write before it starts the
/// next. A journal that stores nothing shows what Akka.Persistence itself costs. The loads alternate.
/// </summary>
internal static class JournalBenchmark
{
    private const int Writers = 256;
    private const int ReplayedEvents = 100_000;
    private const string NullJournalId = "akka.persistence.journal.null";

    private static readonly TimeSpan s_warmup = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan s_roundDuration = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);
    private static readonly byte[] s_event = new byte[100];
    private static readonly string[] s_keys = [.. Enumerable.Range(0, 10_000).Select(i => $"key{i:d5}")];

    /// <summary>Writes until the token is cancelled, and returns the number of writes.</summary>
    private delegate Task<int> Writer(int number, CancellationToken stop);

    public static async Task RunAsync(int rounds)
    {
        using var files = new ScratchFolder();
        var nodes = await InProcessBenchmark.StartAsync(files);
        var leader = nodes.First(node => node.Status.Role == Role.Leader);
        var config = ConfigurationFactory.ParseString($"""
            akka.loglevel = ERROR
            {NullJournalId}.class = "{typeof(NullJournal).AssemblyQualifiedName}"
            """).WithFallback(new QuorumPersistenceOptions().ToConfig());
        var system = ActorSystem.Create("bench", BootstrapSetup.Create().WithConfig(config).And(new QuorumSetup(leader)));
        try
        {
            await using var postgres = new PostgresPair();
            await using var database = PostgresPrograms.AreInstalled ? await postgres.StartAsync(files, Writers) : null;
            List<(string Name, Writer Write)> loads =
            [
                ("journal", CreateActors(system, "")),
                ("puts", (_, stop) => RepeatAsync(() => leader.Store.PutAsync(s_keys[Random.Shared.Next(s_keys.Length)], s_event), stop)),
                ("a journal that stores nothing", CreateActors(system, NullJournalId)),
            ];
            if (database is null) Report.Line($"PostgreSQL is not installed (Debian: postgresql), so it is left out");
            else loads.Add(("PostgreSQL", await CreateInserterAsync(database)));
            await CompareAsync(loads, rounds);
            // Each event has its own record, which is the slowest case.
            await JournalGrowthBenchmark.FillAsync(leader.Store, ["replayed"], 0, ReplayedEvents, tags: []);
            await MeasureReplayAsync(system, rounds);
        }
        finally
        {
            await system.Terminate();
            foreach (var node in nodes) await node.StopAsync();
        }
    }

    private static async Task CompareAsync(List<(string Name, Writer Write)> loads, int rounds)
    {
        // The first two loads warm the nodes.
        foreach (var (index, load) in loads.Index()) await MeasureAsync(load.Write, index < 2 ? s_warmup : s_roundDuration);
        List<double>[] rates = [.. loads.Select(_ => new List<double>())];
        for (var round = 0; round < rounds; round++)
            foreach (var (index, load) in round % 2 == 0 ? loads.Index() : loads.Index().Reverse())
                rates[index].Add(await MeasureAsync(load.Write, s_roundDuration));

        foreach (var (index, load) in loads.Index())
            Report.Line($"{Writers} writers, {load.Name}: {Report.Median(rates[index]):0} writes/s ({Report.Join(rates[index], "0")})");
        foreach (var (index, load) in loads.Index().Skip(1))
        {
            double[] ratios = [.. rates[0].Zip(rates[index], (journal, other) => journal / other)];
            Report.Line($"journal / {load.Name}: ratio {Report.Median(ratios):0.00} ({Report.Join(ratios, "0.00")})");
        }
    }

    private static async Task<double> MeasureAsync(Writer write, TimeSpan duration)
    {
        using var stop = new CancellationTokenSource(duration);
        var clock = Stopwatch.StartNew();
        var counts = await Task.WhenAll(Enumerable.Range(0, Writers).Select(number => Task.Run(() => write(number, stop.Token))));
        return counts.Sum() / clock.Elapsed.TotalSeconds;
    }

    /// <summary>Returns the events per second that a new actor recovers. The time includes its start.</summary>
    public static async Task<double> ReplayAsync(ActorSystem system, string id, int expected)
    {
        var clock = Stopwatch.StartNew();
        var events = await Start(system, id, "").Ask<int>(new Run(0, CancellationToken.None), s_timeout);
        return events == expected ? events / clock.Elapsed.TotalSeconds : throw new InvalidOperationException($"{id} has {events} events.");
    }

    /// <summary>Starts an actor with a new persistence ID, and lets it persist events one after the other.</summary>
    public static Task PersistAsync(ActorSystem system, string id, int events) =>
        Start(system, id, "").Ask<int>(new Run(events, CancellationToken.None), s_timeout);

    private static async Task MeasureReplayAsync(ActorSystem system, int rounds)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < s_warmup;) await ReplayAsync(system, "replayed", ReplayedEvents);
        List<double> rates = [];
        for (var round = 0; round < rounds; round++) rates.Add(await ReplayAsync(system, "replayed", ReplayedEvents));
        Report.Line($"replay of {ReplayedEvents} events by one actor: {Report.Median(rates):0} events/s ({Report.Join(rates, "0")})");
    }

    private static IActorRef Start(ActorSystem system, string id, string journal) =>
        system.ActorOf(Props.Create(() => new Account(id, journal)));

    private static Writer CreateActors(ActorSystem system, string journal)
    {
        IActorRef[] actors = [.. Enumerable.Range(0, Writers).Select(number => Start(system, $"account-{number}", journal))];
        return (number, stop) => actors[number].Ask<int>(new Run(int.MaxValue, stop), s_timeout, CancellationToken.None);
    }

    private static async Task<Writer> CreateInserterAsync(NpgsqlDataSource database)
    {
        await using var create =
            database.CreateCommand("create table journal (id text, number bigint, event bytea, primary key (id, number))");
        await create.ExecuteNonQueryAsync();
        var sequenceNrs = new long[Writers];
        return async (number, stop) =>
        {
            await using var connection = await database.OpenConnectionAsync(CancellationToken.None);
            var sequenceNr = new NpgsqlParameter<long>();
            await using var insert = new NpgsqlCommand("insert into journal values ($1, $2, $3)", connection)
            {
                Parameters = { new() { Value = $"account-{number}" }, sequenceNr, new() { Value = s_event } },
            };
            return await RepeatAsync(
                () =>
                {
                    sequenceNr.TypedValue = ++sequenceNrs[number];
                    return insert.ExecuteNonQueryAsync(CancellationToken.None);
                },
                stop);
        };
    }

    private static async Task<int> RepeatAsync(Func<Task> write, CancellationToken stop)
    {
        var count = 0;
        for (; !stop.IsCancellationRequested; count++) await write();
        return count;
    }

    private sealed record Run(int MaxEvents, CancellationToken Stop);

    /// <summary>Answers a run with the number of events that it has replayed or persisted since its previous answer.</summary>
    private sealed class Account : ReceivePersistentActor
    {
        private int _events;

        public Account(string id, string journal)
        {
            (PersistenceId, JournalPluginId) = (id, journal);
            Recover<byte[]>(_ => _events++);
            Command<Run>(Continue);
        }

        public override string PersistenceId { get; }

        private void Continue(Run run)
        {
            if (_events >= run.MaxEvents || run.Stop.IsCancellationRequested)
            {
                Sender.Tell(_events);
                _events = 0;
                return;
            }

            Persist(s_event, _ =>
            {
                _events++;
                Continue(run);
            });
        }
    }
}
