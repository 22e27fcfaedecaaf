using System.Diagnostics;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures how many events several clusters hold, and how long actors pause while their slices move.</summary>
internal static class JournalClustersBenchmark
{
    private const int Ids = 100_000;
    private const int Actors = 256;
    private const string Quota = "\nactorquorum.storage.disk-quota = 256MiB\n";

    public static async Task RunAsync(int rounds, string? program)
    {
        var one = await FillAsync(clusters: 1, program);
        var four = await FillAsync(clusters: 4, program);
        Report.Line($"events until the first refusal: {one} on one cluster, {four} on four, {(double)four / one:0.00} times as many");
        for (var round = 0; round < rounds; round++) await MoveAsync(program);
    }

    private static async Task<long> FillAsync(int clusters, string? program)
    {
        var nodes = Enumerable.Range(0, clusters).Select(i => new QuorumProcesses(Quota, 1, 20 * i) { Program = program }).ToList();
        var clients = nodes.ConvertAll(node => new QuorumClient(node.Endpoints));
        try
        {
            await Task.WhenAll(nodes.Select(node => node.StartAsync()));
            var stores = clients.Index().ToDictionary(pair => pair.Index == 0 ? "first" : $"c{pair.Index}", pair => pair.Item.Store);
            var router = new JournalRouter(new(stores), new("actorquorum"));
            foreach (var name in stores.Keys.Skip(1)) await new JournalGrowth(router).AddAsync(name, "", null, CancellationToken.None);
            var writer = new MultiClusterWriter(router);
            for (var stored = 0L; ; stored += 1000)
            {
                var writes = Enumerable.Range(0, 1000).Select(i => CreateWrite(stored + i)).ToList();
                await writer.WriteInOrderAsync(writes);
                if (writes.Find(write => write.Task.IsFaulted)?.Task.Exception!.InnerException is not { } failure) continue;
                return failure is QuorumException { Error: QuorumError.NoSpace } ? stored : throw failure;
            }
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
            nodes.ForEach(node => node.Dispose());
        }
    }

    private static RecordWrite CreateWrite(long number)
    {
        var write = new RecordWrite($"account-{number % Ids}", number / Ids, default);
        write.Add([new(write.KnownHighest + 1, DateTime.UtcNow.Ticks, "writer", "", ["deposits"], new(4, "", new byte[100]))], 0);
        return write;
    }

    /// <summary>The program does not know the new cluster, and connects to it only when a write is redirected.</summary>
    private static async Task MoveAsync(string? program)
    {
        using QuorumProcesses first = new() { Program = program };
        using QuorumProcesses second = new(portOffset: 20) { Program = program };
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        using var client = new QuorumClient(first.Endpoints);
        var config = ConfigurationFactory.ParseString("akka.loglevel = ERROR").WithFallback(new QuorumPersistenceOptions().ToConfig());
        var system = ActorSystem.Create("bench", BootstrapSetup.Create().WithConfig(config).And(new QuorumSetup(client.Store)));
        var actors = Enumerable.Range(0, Actors).Select(i => system.ActorOf(Props.Create(() => new Writer($"account-{i}")))).ToList();
        await PersistAsync(actors, Task.Delay(TimeSpan.FromSeconds(30)));
        var before = await PersistAsync(actors, Task.Delay(TimeSpan.FromSeconds(3)));
        var during = await PersistAsync(actors, GrowAsync());
        Report.Line(
            $"the longest persist of {Actors} busy actors: {before.Longest.TotalMilliseconds:0} ms before the move, ",
            $"{during.Longest.TotalMilliseconds:0} ms during it; {during.Failures} of {during.Count} persists failed");
        await system.Terminate();

        async Task GrowAsync()
        {
            using var old = new QuorumClient(first.Endpoints);
            using var added = new QuorumClient(second.Endpoints);
            var links = new ClusterConnections(
                new Dictionary<string, Stores.QuorumStore> { ["first"] = old.Store, ["second"] = added.Store });
            await new JournalGrowth(new(links, new("actorquorum"))).AddAsync("second", string.Join(',', second.Endpoints), null, default);
            await Task.Delay(TimeSpan.FromSeconds(3));
        }
    }

    private static async Task<(TimeSpan Longest, int Count, int Failures)> PersistAsync(List<IActorRef> actors, Task end)
    {
        var results = await Task.WhenAll(actors.Select(async actor =>
        {
            List<TimeSpan> times = [];
            while (!end.IsCompleted)
            {
                var startedAt = Stopwatch.GetTimestamp();
                var isStored = await actor.Ask<bool>(new byte[100], TimeSpan.FromMinutes(1));
                times.Add(Stopwatch.GetElapsedTime(startedAt));
                if (!isStored) return (Times: times, Failures: 1);
            }

            return (Times: times, Failures: 0);
        }));
        await end;
        var all = results.SelectMany(result => result.Times).ToList();
        return (all.Max(), all.Count, results.Sum(result => result.Failures));
    }

    private sealed class Writer : ReceivePersistentActor
    {
        private IActorRef _caller = ActorRefs.Nobody;

        public Writer(string persistenceId)
        {
            PersistenceId = persistenceId;
            Command<byte[]>(payload =>
            {
                _caller = Sender;
                Persist(payload, _ => _caller.Tell(true));
            });
        }

        public override string PersistenceId { get; }

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _caller.Tell(false);
    }
}
