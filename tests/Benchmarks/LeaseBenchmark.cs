using System.Collections.Concurrent;
using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures the processor time of three nodes while clients renew 10,000 leases, in alternating rounds with etcd.</summary>
internal static class LeaseBenchmark
{
    private const int Streams = 100;
    private const int LeasesPerStream = 100;
    private const int TtlSeconds = 15;

    /// <summary>The renewal interval: a third of the TTL, as in etcd's own client.</summary>
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(TtlSeconds / 3.0);
    private static readonly TimeSpan s_warmup = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_duration = TimeSpan.FromSeconds(20);

    public static async Task RunAsync(int rounds)
    {
        Report.Line(
            $"{Streams * LeasesPerStream} leases on {Streams} streams over three nodes, each renewed every {s_period.TotalSeconds} s; ",
            $"CPU time over {s_duration.TotalSeconds} s after {s_warmup.TotalSeconds} s");
        for (var round = 0; round < rounds; round++)
            foreach (var cluster in (ThreeProcesses[])[new EtcdProcesses(), new QuorumProcesses()])
                await MeasureAsync(cluster);
    }

    private static async Task MeasureAsync(ThreeProcesses cluster)
    {
        using var owned = cluster;
        await cluster.StartAsync();
        var leader = await cluster.FindLeaderAsync();
        Endpoint[] endpoints = [.. cluster.Endpoints.Select(address => new Endpoint(address))];
        using var stop = new CancellationTokenSource();
        var counts = new Counts();
        Task[] clients = [.. Enumerable.Range(0, Streams).Select(i => RenewAsync(endpoints[i % endpoints.Length], i, counts, stop.Token))];
        while (counts.Granted < Streams * LeasesPerStream) await Task.Delay(100);
        await Task.Delay(s_warmup);
        TimeSpan[] before = [.. cluster.Processes.Select(process => process!.ProcessorTime)];
        counts.Latencies.Clear();
        var (answered, clock) = (counts.Answered, Stopwatch.StartNew());
        await Task.Delay(s_duration);
        var elapsed = clock.Elapsed;
        double[] shares = [.. cluster.Processes.Select((process, i) => (process!.ProcessorTime - before[i]) / elapsed * 100)];
        answered = counts.Answered - answered;
        await stop.CancelAsync();
        await Task.WhenAll(clients);
        Report.Line(
            $"{cluster.Name}: {answered / elapsed.TotalSeconds:0} keep-alives/s, {counts.Lost} leases lost, ",
            $"leader {shares[leader]:0.0} %, all {shares.Sum():0.0} % of a core, ",
            $"latency p50 {Report.Median(counts.Latencies):0.0} ms, p99 {Report.Percentile(counts.Latencies, 0.99):0.0} ms");
        foreach (var endpoint in endpoints) endpoint.Dispose();
    }

    /// <summary>Grants leases and renews them on one stream, spread over the period.</summary>
    private static async Task RenewAsync(Endpoint endpoint, int number, Counts counts, CancellationToken stop)
    {
        try
        {
            var leases = new long[LeasesPerStream];
            using var stream = endpoint.Lease.LeaseKeepAlive(cancellationToken: stop);
            for (var i = 0; i < leases.Length; i++)
            {
                leases[i] = (await endpoint.Lease.LeaseGrantAsync(
                    new() { TTL = TtlSeconds, ID = (number * LeasesPerStream) + i + 1 }, cancellationToken: stop)).ID;
                Interlocked.Increment(ref counts.Granted);
                if (i % 10 == 9) foreach (var id in leases[..(i + 1)]) await stream.RequestStream.WriteAsync(new() { ID = id }, stop);
            }

            var reading = ReadAsync(stream.ResponseStream, counts, stop);
            using var timer = new PeriodicTimer(s_period / LeasesPerStream);
            for (var i = 0; await timer.WaitForNextTickAsync(stop); i++)
            {
                var id = leases[i % leases.Length];
                counts.SentAt[id] = Stopwatch.GetTimestamp();
                await stream.RequestStream.WriteAsync(new() { ID = id }, stop);
            }

            await reading;
        }
        catch (Exception e) when (stop.IsCancellationRequested && e is OperationCanceledException or RpcException)
        {
        }
    }

    private static async Task ReadAsync(IAsyncStreamReader<LeaseKeepAliveResponse> answers, Counts counts, CancellationToken stop)
    {
        try
        {
            while (await answers.MoveNext(stop))
            {
                Interlocked.Increment(ref counts.Answered);
                if (answers.Current.TTL <= 0) Interlocked.Increment(ref counts.Lost);
                if (counts.SentAt[answers.Current.ID] is > 0 and var sentAt)
                    counts.Latencies.Enqueue(Stopwatch.GetElapsedTime(sentAt).TotalMilliseconds);
            }
        }
        catch (Exception e) when (stop.IsCancellationRequested && e is OperationCanceledException or RpcException)
        {
        }
    }

    private sealed class Counts
    {
        public readonly long[] SentAt = new long[(Streams * LeasesPerStream) + 1];
        public readonly ConcurrentQueue<double> Latencies = new();
        public int Granted;
        public long Answered;
        public long Lost;
    }
}
