using System.Globalization;
using ActorQuorum.Benchmarks.Harness;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Splits the processor time of three nodes into the cost of a round and the cost of a put. A round is one flush at the leader.
/// </summary>
internal static class RoundBenchmark
{
    private const string Flushes = "etcd_disk_wal_fsync_duration_seconds_count";
    private const int Runs = 5;

    private static readonly TimeSpan s_runTime = TimeSpan.FromSeconds(2);
    private static readonly int[] s_clients = [1, 16, 64, 512];

    public static async Task RunAsync(string? program = null)
    {
        using var cluster = new QuorumProcesses { Program = program };
        using var http = new HttpClient();
        await cluster.StartAsync();
        var metrics = new Uri($"http://{cluster.Endpoints[await cluster.FindLeaderAsync()]}/metrics");
        await MeasureAsync(64, TimeSpan.FromSeconds(30));
        List<Run> runs = [];
        for (var run = 0; run < Runs; run++)
            foreach (var clients in s_clients)
                runs.Add(await MeasureAsync(clients, s_runTime));

        var medians = runs.GroupBy(run => run.Clients).Select(group => group.OrderBy(run => run.Rate).ElementAt(Runs / 2)).ToList();
        foreach (var run in medians)
        {
            Report.Line(
                $"{run.Clients} clients: {run.Rate:0} puts/s; a round has {run.Puts:0.0} puts, ",
                $"and takes {run.Microseconds:0} µs");
        }

        // The line through the smallest and the largest round.
        var perPut = (medians[^1].Microseconds - medians[0].Microseconds) / (medians[^1].Puts - medians[0].Puts);
        Report.Line($"{medians[0].Microseconds - (perPut * medians[0].Puts):0} µs for a round, and {perPut:0} µs for a put");

        async Task<Run> MeasureAsync(int clients, TimeSpan duration)
        {
            var plan = ClusterLoad.CreatePlan("put", clients, string.Join(',', cluster.Endpoints));
            var before = await CountAsync();
            var rate = await ClusterLoad.MeasureAsync(plan with { Warmup = TimeSpan.Zero, Duration = duration, DoKeysExist = true });
            var after = await CountAsync();
            var rounds = after.Rounds - before.Rounds;
            return new(clients, rate, rate * duration.TotalSeconds / rounds, (after.Microseconds - before.Microseconds) / rounds);
        }

        async Task<(double Rounds, double Microseconds)> CountAsync()
        {
            var lines = (await http.GetStringAsync(metrics)).Split('\n');
            var flushes = lines.First(line => line.StartsWith(Flushes, StringComparison.Ordinal)).Split(' ')[^1];
            return (
                double.Parse(flushes, CultureInfo.InvariantCulture), cluster.Processes.Sum(node => node!.ProcessorTime.TotalMicroseconds));
        }
    }

    /// <summary>The last two values are for one round.</summary>
    private sealed record Run(int Clients, double Rate, double Puts, double Microseconds);
}
