using System.Diagnostics;
using System.Globalization;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Processors;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures 64 callers of one processor that counts in one key. Three nodes with disks run in one process.</summary>
internal static class ProcessorBenchmark
{
    private const int Callers = 64;

    private static readonly TimeSpan s_warmup = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_roundDuration = TimeSpan.FromSeconds(1);

    public static async Task RunAsync(int rounds)
    {
        using var files = new ScratchFolder();
        var nodes = await InProcessBenchmark.StartAsync(files, quorum => quorum.AddProcessor("count", Count));
        try
        {
            await MeasureAsync(nodes, s_warmup);
            List<double> atLeader = [];
            List<double> atAll = [];
            for (var round = 0; round < rounds; round++)
            {
                atLeader.Add(await MeasureAsync([.. nodes.Where(node => node.IsLeader)], s_roundDuration));
                atAll.Add(await MeasureAsync(nodes, s_roundDuration));
            }

            Report.Line(
                $"{Callers} callers of a processor: {Report.Median(atLeader):0} commands/s at the leader, ",
                $"{Report.Median(atAll):0} on all nodes");
        }
        finally
        {
            foreach (var node in nodes) await node.StopAsync();
        }
    }

    private static Bytes Count(ProcessorTransaction store, Bytes payload)
    {
        var before = long.Parse(store.Get("count")?.ToString() ?? "0", CultureInfo.InvariantCulture);
        var count = (before + 1).ToString(CultureInfo.InvariantCulture);
        store.Put("count", count);
        return count;
    }

    private static async Task<double> MeasureAsync(QuorumNode[] nodes, TimeSpan duration)
    {
        var watch = Stopwatch.StartNew();
        var counts = await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => CallAsync(nodes[caller % nodes.Length])));
        return counts.Sum() / watch.Elapsed.TotalSeconds;

        async Task<int> CallAsync(QuorumNode node)
        {
            var commands = 0;
            for (; watch.Elapsed < duration; commands++) await node.EnqueueAsync("count");
            return commands;
        }
    }
}
