using System.Diagnostics;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Persistence;
using Akka.Persistence.Query;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Primitives;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures what one client carries, and how soon a setting reaches ten replicas. The cluster is three processes.</summary>
internal static class ClientBenchmark
{
    private const int Watches = 100_000;
    private const int Queries = 20_000;
    private const int Replicas = 10;
    private const int Changes = 500;
    private static readonly TimeSpan s_warmup = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(3);

    public static async Task RunAsync()
    {
        using var cluster = new QuorumProcesses();
        await cluster.StartAsync();
        var follower = cluster.Endpoints[(await cluster.FindLeaderAsync() + 1) % 3];
        await ChangeSettingsAsync(cluster.Endpoints);
        await WatchAsync(follower);
        await QueryAsync(follower);
    }

    /// <summary>Only the live queries.</summary>
    public static async Task RunQueriesAsync(string? program)
    {
        using var cluster = new QuorumProcesses { Program = program };
        await cluster.StartAsync();
        await QueryAsync(cluster.Endpoints[(await cluster.FindLeaderAsync() + 1) % 3]);
    }

    private static async Task ChangeSettingsAsync(string[] endpoints)
    {
        using var writer = new QuorumClient(endpoints);
        using var arrivals = new SemaphoreSlim(0);
        List<IDisposable> replicas = [];
        for (var i = 0; i < Replicas; i++)
        {
            var client = new QuorumClient(endpoints[i % endpoints.Length]);
            var configuration = new ConfigurationBuilder().AddQuorum(client.Store, "settings/").Build();
            var listener = ChangeToken.OnChange(configuration.GetReloadToken, () => arrivals.Release());
            replicas.AddRange(listener, (IDisposable)configuration, client);
        }

        for (var clock = Stopwatch.StartNew(); clock.Elapsed < s_warmup;) await ChangeAsync();
        List<double> times = [];
        while (times.Count < Changes)
        {
            await Task.Delay(10);
            times.Add(await ChangeAsync());
        }

        Report.Line(
            $"a setting, from the start of its put to the last of {Replicas} replicas: ",
            $"median {Report.Median(times):0.0} ms, p99 {Report.Percentile(times, 0.99):0.0} ms");
        replicas.ForEach(part => part.Dispose());

        async Task<double> ChangeAsync()
        {
            var clock = Stopwatch.StartNew();
            await writer.Store.PutAsync("settings/Shop/Discount", $"{Stopwatch.GetTimestamp()}");
            for (var i = 0; i < Replicas; i++) await arrivals.WaitAsync().WaitAsync(s_timeout);
            return clock.Elapsed.TotalMilliseconds;
        }
    }

    private static async Task WatchAsync(string endpoint)
    {
        using var client = new QuorumClient(endpoint);
        await using var locks = new QuorumLocks(client.Store);
        await using var held = await locks.AcquireAsync("held");
        using var stop = new CancellationTokenSource();
        var (before, clock, fired) = (GC.GetTotalMemory(forceFullCollection: true), Stopwatch.StartNew(), 0);
        var readers = Enumerable.Range(0, Watches).Select(ReadAsync).ToList();
        var slowest = 0.0;
        foreach (var keys in Enumerable.Range(0, Watches).Chunk(100))
        {
            var call = Stopwatch.StartNew();
            await client.Store.CommitAsync(keys.Aggregate(new StoreTransaction(), (all, i) => all.Put($"watched/{i}", "")));
            slowest = Math.Max(slowest, call.Elapsed.TotalMilliseconds);
        }

        while (Volatile.Read(ref fired) < Watches && clock.Elapsed < s_timeout) await Task.Delay(10);
        Report.Line(
            $"{Watches} watches of single keys on one endpoint: {fired} fired within {clock.Elapsed.TotalSeconds:0.0} s, ",
            $"{(GC.GetTotalMemory(forceFullCollection: true) - before) / Watches} bytes for each with its reader, ",
            $"slowest write {slowest:0} ms, the lock is {(held.IsHeld ? "held" : "LOST")}");
        await stop.CancelAsync();
        await Task.WhenAll(readers).ContinueWith(_ => { }, TaskScheduler.Default);

        async Task ReadAsync(int number)
        {
            await foreach (var _ in client.Store.WatchAsync(StoreRange.Of($"watched/{number}"), 0, stop.Token))
                Interlocked.Increment(ref fired);
        }
    }

    private static async Task QueryAsync(string endpoint)
    {
        using var client = new QuorumClient(endpoint);
        var config = BootstrapSetup.Create().WithConfig(new QuorumPersistenceOptions().ToConfig());
        using var system = ActorSystem.Create("queries", ActorSystemSetup.Create(config, new QuorumSetup(client.Store)));
        var journal = system.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier);
        var (clock, delivered) = (Stopwatch.StartNew(), 0);
        for (var i = 0; i < Queries; i++)
            _ = journal.EventsByPersistenceId($"a{i}", 0, long.MaxValue).RunForeach(_ => Interlocked.Increment(ref delivered), system);

        // An expression would be compiled for each actor, which takes longer than its first event.
        var writers = Enumerable.Range(0, Queries).Select(i => system.ActorOf(Props.Create<Writer>($"a{i}"))).ToList();

        // In the second round, each query waits in a watch.
        for (var round = 1; round <= 2; round++)
        {
            await Task.WhenAll(writers.Select(writer => writer.Ask<string>("event", s_timeout)));
            var persisted = clock.Elapsed;
            while (Volatile.Read(ref delivered) < round * Queries && clock.Elapsed < s_timeout) await Task.Delay(10);
            Report.Line(
                $"{Queries} live queries, round {round}: all persisted in {persisted.TotalSeconds:0.0} s, ",
                $"{delivered} events delivered within {clock.Elapsed.TotalSeconds:0.0} s");
            clock.Restart();
        }
    }

    private sealed class Writer : ReceivePersistentActor
    {
        public Writer(string id)
        {
            PersistenceId = id;
            Command<string>(text => Persist(text, _ => Sender.Tell(text)));
        }

        public override string PersistenceId { get; }
    }
}
