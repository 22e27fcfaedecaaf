using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client;
using ActorQuorum.Stores;

namespace ActorQuorum.Benchmarks;

/// <summary>Compares the callers of one <see cref="QuorumClient"/> on etcd and on ActorQuorum, in alternating rounds.</summary>
internal static class CallerBenchmark
{
    private const int Callers = 64;

    private static readonly TimeSpan s_roundTime = TimeSpan.FromSeconds(1);
    private static readonly byte[] s_value = new byte[100];
    private static readonly string[] s_keys = [.. Enumerable.Range(0, 1000).Select(i => $"key{i:d5}")];

    public static async Task RunAsync(int rounds, string? program = null)
    {
        using ThreeProcesses etcd = new EtcdProcesses(), quorum = new QuorumProcesses { Program = program };
        await etcd.StartAsync();
        await quorum.StartAsync();
        using QuorumClient onEtcd = new(etcd.Endpoints), onQuorum = new(quorum.Endpoints);
        await CompareAsync("put", static (store, key) => store.PutAsync(key, s_value), warmup: TimeSpan.FromSeconds(30));
        await CompareAsync("get", static (store, key) => store.GetAsync(key), warmup: TimeSpan.FromSeconds(10));

        async Task CompareAsync(string kind, Func<QuorumStore, string, Task> call, TimeSpan warmup)
        {
            await MeasureAsync(onEtcd, call, warmup / 5);
            await MeasureAsync(onQuorum, call, warmup);
            List<(double Etcd, double Quorum)> rates = [];
            for (var round = 0; round < rounds; round++)
                rates.Add((await MeasureAsync(onEtcd, call, s_roundTime), await MeasureAsync(onQuorum, call, s_roundTime)));
            double[] ratios = [.. rates.Select(rate => rate.Quorum / rate.Etcd)];
            Report.Line(
                $"{kind}, {Callers} callers: etcd {Report.Median(rates.Select(rate => rate.Etcd)):0}/s, ",
                $"ActorQuorum {Report.Median(rates.Select(rate => rate.Quorum)):0}/s, ",
                $"ratio {Report.Median(ratios):0.0} ({ratios.Min():0.0} to {ratios.Max():0.0})");
        }
    }

    private static async Task<double> MeasureAsync(QuorumClient client, Func<QuorumStore, string, Task> call, TimeSpan duration)
    {
        var clock = Stopwatch.StartNew();
        var counts = await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => Task.Run(async () =>
        {
            var count = 0;
            for (; clock.Elapsed < duration; count++) await call(client.Store, s_keys[Random.Shared.Next(s_keys.Length)]);
            return count;
        })));
        return counts.Sum() / clock.Elapsed.TotalSeconds;
    }
}
