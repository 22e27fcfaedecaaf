using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Locks;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Measures the time to acquire and release an uncontended lock. That takes two commits, so the baseline is two puts.
/// Runs three nodes in one process, each with its own log on disk.
/// </summary>
internal static class LockBenchmark
{
    private const int Warmup = 300;
    private const int Count = 2000;

    public static async Task RunAsync()
    {
        using var files = new ScratchFolder();
        var nodes = await InProcessBenchmark.StartAsync(files);
        try
        {
            await MeasureAsync("leader", nodes.First(node => node.Role == Role.Leader));
            await MeasureAsync("follower", nodes.First(node => node.Role != Role.Leader));
        }
        finally
        {
            foreach (var node in nodes) await node.StopAsync();
        }
    }

    private static async Task MeasureAsync(string role, QuorumNode node)
    {
        await using var locks = new QuorumLocks(node.Store);
        var (puts, pairs) = (new List<double>(), new List<double>());
        for (var i = 0; i < Warmup + Count; i++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            await node.Store.PutAsync("key", "value");
            await node.Store.PutAsync("key", "value");
            var put = Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds;
            startedAt = Stopwatch.GetTimestamp();
            await (await locks.AcquireAsync("lock")).ReleaseAsync();
            var pair = Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds;
            if (i < Warmup) continue;
            puts.Add(put);
            pairs.Add(pair);
        }

        Report.Line(
            $"lock on the {role}: acquire and release p50 {Report.Median(pairs):0.00} ms, p99 {Report.Percentile(pairs, 0.99):0.00} ms; ",
            $"two puts p50 {Report.Median(puts):0.00} ms, p99 {Report.Percentile(puts, 0.99):0.00} ms");
    }
}
