using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client.Calls;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures the time from kill -9 of the leader to the next successful write.</summary>
internal static class FailoverBenchmark
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(1);

    public static async Task RunAsync(int kills)
    {
        var seconds = new List<double>();
        using var cluster = new QuorumProcesses();
        await cluster.StartAsync();
        for (var kill = 0; kill < kills; kill++)
        {
            var leader = await cluster.FindLeaderAsync();
            var survivors = Enumerable.Range(0, 3).Where(i => i != leader).Select(i => new Endpoint(cluster.Endpoints[i])).ToArray();
            foreach (var other in survivors) await ThreeProcesses.PutAsync(other, "before", Timeout);
            cluster.Kill(leader);
            seconds.Add(await MeasureTimeToWriteAsync(survivors));
            foreach (var other in survivors) other.Dispose();
            cluster.Start(leader);
            using (var restartedNode = new Endpoint(cluster.Endpoints[leader]))
            {
                while (!await TryPutAsync(restartedNode, Settle)) await Task.Delay(50);
            }

            await Task.Delay(Settle);
        }

        Report.Line(
            $"failover, {kills} kills of the leader: median {Report.Median(seconds):0.000} s, ",
            $"p95 {Report.Percentile(seconds, 0.95):0.000} s, max {seconds.Max():0.000} s");
    }

    private static async Task<double> MeasureTimeToWriteAsync(Endpoint[] survivors)
    {
        var startedAt = Stopwatch.GetTimestamp();
        for (var attempt = 0; ; attempt++)
        {
            if (await TryPutAsync(survivors[attempt % survivors.Length], Timeout)) return Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
            if (Stopwatch.GetElapsedTime(startedAt) > Timeout * 3) throw new TimeoutException("no write succeeded after the kill");
        }
    }

    private static async Task<bool> TryPutAsync(Endpoint endpoint, TimeSpan timeout)
    {
        try
        {
            await ThreeProcesses.PutAsync(endpoint, "after", timeout);
            return true;
        }
        catch (CallFailedException)
        {
            return false;
        }
    }
}
