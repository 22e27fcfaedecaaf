using ActorQuorum.Benchmarks.Harness;

namespace ActorQuorum.Benchmarks;

/// <summary>Compares the first seconds of new clusters with an etcd that is measured before and after each of them.</summary>
internal static class StartBenchmark
{
    public static async Task RunAsync(int rounds, string[] programs)
    {
        const int Runs = 3;
        using var etcd = new EtcdProcesses();
        await etcd.StartAsync();
        await PutAsync(etcd, seconds: 3);
        var ratios = programs.ToDictionary(program => program, _ => new List<double[]>());
        var before = await PutAsync(etcd, seconds: 1);
        foreach (var program in Enumerable.Repeat(programs, rounds).SelectMany(round => round))
        {
            var rates = new double[Runs];
            using (var quorum = new QuorumProcesses { Program = Path.GetFullPath(program) })
            {
                await quorum.StartAsync();
                for (var run = 0; run < Runs; run++) rates[run] = await PutAsync(quorum, seconds: 3);
            }

            var after = await PutAsync(etcd, seconds: 1);
            ratios[program].Add([.. rates.Select(rate => 2 * rate / (before + after))]);
            before = after;
        }

        foreach (var (program, starts) in ratios)
            for (var run = 0; run < Runs; run++)
                Report.Line($"{program}, run {run + 1} of 3 s: {Report.Median([.. starts.Select(start => start[run])]):0.00} times etcd");
    }

    private static Task<double> PutAsync(ThreeProcesses cluster, int seconds) => ClusterLoad.MeasureAsync(
        ClusterLoad.CreatePlan("put", 64, string.Join(',', cluster.Endpoints)) with { Duration = TimeSpan.FromSeconds(seconds) });
}
