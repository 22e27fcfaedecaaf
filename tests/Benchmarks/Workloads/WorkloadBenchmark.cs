using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client.Calls;

namespace ActorQuorum.Benchmarks.Workloads;

/// <summary>Loads etcd and ActorQuorum in turns with each <see cref="Workload"/>, and compares rates and processor time.</summary>
internal static class WorkloadBenchmark
{
    private static readonly TimeSpan s_roundTime = TimeSpan.FromSeconds(1);

    public static async Task RunAsync(int rounds, string program, string[] names)
    {
        using var etcd = new EtcdProcesses();
        using var own = new QuorumProcesses { Program = program };
        var (etcdFilledAt, ownFilledAt) = (await StartAsync(etcd), await StartAsync(own));
        foreach (var load in Workload.All.Where(load => names.Length == 0 || names.Contains(load.Name)))
        {
            List<(Result Etcd, Result Own)> results = [];

            // The first round warms the client.
            for (var round = 0; round <= rounds; round++)
                results.Add((await MeasureAsync(etcd, etcdFilledAt, load), await MeasureAsync(own, ownFilledAt, load)));
            results.RemoveAt(0);
            Report.Line(
                $"{load.Name}: {Report.Median(results.Select(pair => pair.Own.Rate)):0} a second; relative to etcd, ",
                $"rate {Report.Median(results.Select(pair => pair.Own.Rate / pair.Etcd.Rate)):0.00}, ",
                $"work for each processor second {Report.Median(results.Select(pair => pair.Own.Work / pair.Etcd.Work)):0.00}");
        }
    }

    private static async Task<long> StartAsync(ThreeProcesses cluster)
    {
        await cluster.StartAsync();
        using var node = new Endpoint(cluster.Endpoints[0]);
        return await Workload.FillAsync(node);
    }

    private static async Task<Result> MeasureAsync(ThreeProcesses cluster, long filledAt, Workload load)
    {
        using var stop = new CancellationTokenSource();
        var nodes = Array.ConvertAll(cluster.Endpoints, address => new Endpoint(address));
        var steps = await Task.WhenAll(
            Enumerable.Range(0, load.Callers).Select(i => load.PrepareAsync(new(nodes[i % nodes.Length], i, filledAt, stop.Token))));
        await Task.WhenAll(steps.Select(step => step()));
        var before = GetProcessorSeconds();
        var clock = Stopwatch.StartNew();
        var count = (await Task.WhenAll(steps.Select(RepeatAsync))).Sum();
        var result = new Result(count / clock.Elapsed.TotalSeconds, count / (GetProcessorSeconds() - before));
        await stop.CancelAsync();
        Array.ForEach(nodes, node => node.Dispose());
        return result;

        double GetProcessorSeconds() => cluster.Processes.Sum(process => process!.ProcessorTime.TotalSeconds);

        async Task<int> RepeatAsync(Func<Task> step)
        {
            var done = 0;
            for (; clock.Elapsed < s_roundTime; done++) await step();
            return done;
        }
    }

    private sealed record Result(double Rate, double Work);
}
