using System.Diagnostics;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Configuration;

namespace ActorQuorum.Benchmarks;

/// <summary>Fills a journal in one node's process, and measures its memory, its disk, a restart after <c>kill -9</c> and replays.</summary>
internal static class JournalGrowthBenchmark
{
    private const int Restarts = 5;
    private const long HeapBytes = 512 << 20;
    private static readonly string[] s_ids = [.. Enumerable.Range(0, 500).Select(i => $"account-{i}")];
    private static readonly PersistenceKeys s_keys = new("actorquorum");

    public static async Task RunAsync(int[] sizes, string? program)
    {
        using QuorumProcesses full = new(nodes: 1) { Program = program, HeapBytes = HeapBytes };
        using QuorumProcesses empty = new(nodes: 1, portOffset: 20) { Program = program, HeapBytes = HeapBytes };
        await RestartAsync(empty, 0);
        await full.StartAsync();
        foreach (var (first, events) in sizes.Prepend(0).Zip(sizes))
        {
            var (clock, each) = (Stopwatch.StartNew(), events / s_ids.Length);
            using (var client = new QuorumClient(full.Endpoints)) await FillAsync(client.Store, s_ids, first, events, ["deposits"]);
            Report.Line(
                $"{events} events: fill {clock.Elapsed.TotalSeconds:0} s, private memory {full.Processes[0]!.PrivateBytes >> 20} MiB, ",
                $"{full.DiskBytes / events} bytes of disk for each");
            full.Kill(0);
            List<(double Empty, double Full)> times = [];
            for (var round = 0; round < Restarts; round++) times.Add((await RestartAsync(empty, 0), await RestartAsync(full, each)));
            double[] ratios = [.. times.Select(time => time.Full / time.Empty)];
            Report.Line(
                $"restart, until an actor has recovered {each} events: {Report.Median(times.Select(time => time.Full)):0.0} s, ",
                $"{Report.Median(ratios):0.00} times an empty journal ({Report.Join(ratios, "0.00")})");

            full.EvictFiles();
            await full.StartAsync();
            var (cold, warm) = (await RecoverAsync(full, each), await RecoverAsync(full, each));
            Report.Line($"replay through a client: {cold:0} events/s from a cold disk, and then {warm:0}");
        }
    }

    /// <summary>Gives the ids events of 100 bytes in turn, each in its own record.</summary>
    public static async Task FillAsync(QuorumStore store, string[] ids, int first, int end, string[] tags)
    {
        var (committer, writer) = (new RecordCommitter(store, s_keys), $"{Guid.NewGuid()}");
        foreach (var batch in Enumerable.Range(first, end - first).Select(CreateWrite).Chunk(s_ids.Length))
        {
            await committer.CommitAsync([.. batch]);
            await Task.WhenAll(batch.Select(write => write.Task));
        }

        RecordWrite CreateWrite(int number)
        {
            var write = new RecordWrite(ids[number % ids.Length], number / ids.Length, default);
            write.Add([new(write.KnownHighest + 1, DateTime.UtcNow.Ticks, writer, "", tags, new(4, "", new byte[100]))], 0);
            return write;
        }
    }

    private static async Task<double> RestartAsync(QuorumProcesses node, int events)
    {
        var clock = Stopwatch.StartNew();
        await node.StartAsync();
        await RecoverAsync(node, events, clock.Stop);
        node.Kill(0);
        return clock.Elapsed.TotalSeconds;
    }

    private static async Task<double> RecoverAsync(QuorumProcesses node, int events, Action? recovered = null)
    {
        using var client = new QuorumClient(node.Endpoints);
        var config = ConfigurationFactory.ParseString("akka.loglevel = ERROR").WithFallback(new QuorumPersistenceOptions().ToConfig());
        var system = ActorSystem.Create("bench", BootstrapSetup.Create().WithConfig(config).And(new QuorumSetup(client.Store)));
        var rate = await JournalBenchmark.ReplayAsync(system, s_ids[0], events);
        recovered?.Invoke();
        await system.Terminate();
        return rate;
    }
}
