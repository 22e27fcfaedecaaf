using System.Diagnostics;
using System.Globalization;
using System.Threading.Channels;
using ActorQuorum.Benchmarks.Harness;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures the time from kill -9 of the singleton's host process until the replacement singleton replies.</summary>
internal static class SingletonBenchmark
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    // Akka's failure detectors need time to learn the normal heartbeat intervals.
    private static readonly TimeSpan s_settle = TimeSpan.FromSeconds(3);

    public static async Task RunAsync(string kind, int rounds)
    {
        var seconds = new List<double>();
        for (var round = 0; round < rounds; round++) seconds.Add(await MeasureAsync(kind));
        Report.Line($"singleton, {kind}, {rounds} kills: median {Report.Median(seconds):0.00} s, all {Report.Join(seconds, "0.00")}");
    }

    private static async Task<double> MeasureAsync(string kind)
    {
        var answers = Channel.CreateUnbounded<(int Asker, int Place)>();
        var ports = string.Join(',', FreePort.Tcp(6));
        ChildProcess[] processes = [.. Enumerable.Range(0, 3).Select(i => new ChildProcess(
            [Environment.ProcessPath!, "singleton-node", kind, i.ToString(CultureInfo.InvariantCulture), ports],
            new() { OnOutput = line => answers.Writer.TryWrite((i, int.Parse(line, CultureInfo.InvariantCulture))) }))];
        try
        {
            using var timeout = new CancellationTokenSource(s_timeout);
            var hosts = new int?[3];
            while (hosts[0] is null || hosts.Distinct().Count() > 1)
            {
                var (asker, host) = await answers.Reader.ReadAsync(timeout.Token);
                hosts[asker] = host;
            }

            await Task.Delay(s_settle, timeout.Token);
            var start = Stopwatch.GetTimestamp();
            processes[hosts[0]!.Value].Dispose();
            while ((await answers.Reader.ReadAsync(timeout.Token)).Place == hosts[0])
            {
            }

            return Stopwatch.GetElapsedTime(start).TotalSeconds;
        }
        finally
        {
            foreach (var process in processes) process.Dispose();
        }
    }
}
