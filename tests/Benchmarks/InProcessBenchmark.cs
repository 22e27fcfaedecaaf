using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Bench;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Compares puts on ActorQuorum and on DotNext's Raft, with three nodes of each in one process. The load alternates between them, so
/// background activity on the machine affects both equally.
/// </summary>
internal static class InProcessBenchmark
{
    private const int MaxCallers = 64;

    // Each DotNext node blocks up to two pool threads while it flushes. Without spare threads, the nodes would wait for each other.
    private const int SpareThreads = 6;

    private static readonly TimeSpan s_warmup = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan s_roundWarmup = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_roundDuration = TimeSpan.FromMilliseconds(500);
    private static readonly string[] s_keys = [.. Enumerable.Range(0, 10_000).Select(i => $"key{i:d5}")];
    private static readonly ByteString s_value = ByteString.CopyFrom(new byte[100]);

    public static async Task RunAsync(int rounds, bool doDotNextFollowersFlush = true)
    {
        using var files = new ScratchFolder();
        var nodes = await StartAsync(files);
        ThreadPool.GetMinThreads(out var workerThreads, out var completionThreads);
        ThreadPool.SetMinThreads(workerThreads + SpareThreads, completionThreads);
        try
        {
            await using var dotNext = new DotNextNodes();
            await dotNext.StartAsync(files, MaxCallers, doDotNextFollowersFlush);
            await CompareAsync(
                new("ActorQuorum", () => CreateWriter(nodes)),
                new(doDotNextFollowersFlush ? "DotNext" : "stock DotNext", dotNext.CreateWriter),
                rounds);
        }
        finally
        {
            ThreadPool.SetMinThreads(workerThreads, completionThreads);
            foreach (var node in nodes) await node.StopAsync();
        }
    }

    /// <summary>Starts three nodes, and waits until one of them is the leader.</summary>
    public static async Task<QuorumNode[]> StartAsync(ScratchFolder files, Action<QuorumBuilder>? build = null)
    {
        var members = Loopback.CreateMembers(3);
        var nodes = await Task.WhenAll(members.Select(member => QuorumNode.StartAsync(
            new() { Name = member.Name, DataDirectory = Path.Combine(files.Path, member.Name), ClusterName = "bench", Members = members },
            build, NullLoggerFactory.Instance)));
        while (!nodes.Any(node => node.Status is { Role: Role.Leader, CommitIndex: > 0 })) await Task.Delay(10);
        return nodes;
    }

    private static Func<string, ValueTask> CreateWriter(QuorumNode[] nodes)
    {
        var leader = Array.Find(nodes, node => node.Status.Role == Role.Leader)
            ?? throw new InvalidOperationException("ActorQuorum has no leader.");
        return async key =>
        {
            var result = await leader.ProposeAsync(
                Command.Encode(CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = s_value }));
            if (!result.IsSuccess) throw new InvalidOperationException(result.Error);
        };
    }

    private static async Task CompareAsync(Product own, Product peer, int rounds)
    {
        Product[] products = [own, peer];
        foreach (var product in products) await MeasureAsync(product, MaxCallers, s_warmup);

        foreach (var callers in (int[])[1, MaxCallers])
        {
            List<Round>[] results = [[], []];
            for (var round = 0; round < rounds; round++)
                foreach (var (index, product) in round % 2 == 0 ? products.Index() : products.Index().Reverse())
                    results[index].Add(await MeasureAsync(product, callers, s_roundDuration));

            foreach (var (product, result) in products.Zip(results))
            {
                Report.Line(
                    $"in process, {callers} callers, {product.Name}: {Report.Median(result.Select(round => round.Rate)):0} puts/s, ",
                    $"p50 {Report.Median(result.Select(round => round.P50Milliseconds)):0.00} ms, ",
                    $"p99 {Report.Median(result.Select(round => round.P99Milliseconds)):0.00} ms, ",
                    $"{Report.Median(result.Select(round => round.AllocatedBytes)):0} bytes allocated per put on all three nodes");
            }

            double[] ratios = [.. results[0].Zip(results[1], (first, second) => first.Rate / second.Rate)];
            Report.Line(
                $"in process, {callers} callers, {own.Name} / {peer.Name}: ratio {Report.Median(ratios):0.00} ",
                $"(quartiles {Report.Percentile(ratios, 0.25):0.00} to {Report.Percentile(ratios, 0.75):0.00})");
        }
    }

    private static async Task<Round> MeasureAsync(Product product, int callers, TimeSpan duration)
    {
        var isMeasuring = false;
        var isFinished = false;
        var errors = 0;
        string? lastError = null;
        var latencies = Enumerable.Range(0, callers).Select(_ => new LatencyHistogram()).ToArray();
        var running = Task.WhenAll(latencies.Select(histogram => Task.Run(() => CallAsync(histogram))));
        await Task.Delay(s_roundWarmup);
        var allocated = GC.GetTotalAllocatedBytes();
        var from = Stopwatch.GetTimestamp();
        Volatile.Write(ref isMeasuring, true);
        await Task.Delay(duration);
        Volatile.Write(ref isMeasuring, false);
        var elapsed = Stopwatch.GetElapsedTime(from);
        allocated = GC.GetTotalAllocatedBytes() - allocated;
        Volatile.Write(ref isFinished, true);
        await running;
        if (errors > 0) Report.Line($"{product.Name}: {errors} errors, the last one: {lastError}");
        var all = new LatencyHistogram();
        foreach (var histogram in latencies) all.Add(histogram);
        return new(
            all.Count / elapsed.TotalSeconds,
            all.Percentile(0.5) / 1000.0,
            all.Percentile(0.99) / 1000.0,
            (double)allocated / Math.Max(1, all.Count));

        async Task CallAsync(LatencyHistogram histogram)
        {
            Func<string, ValueTask>? put = null;
            while (!Volatile.Read(ref isFinished))
            {
                var startedAt = Stopwatch.GetTimestamp();
                try
                {
                    put ??= product.CreateWriter();
                    await put(s_keys[Random.Shared.Next(s_keys.Length)]);
                    if (Volatile.Read(ref isMeasuring)) histogram.Record((long)Stopwatch.GetElapsedTime(startedAt).TotalMicroseconds);
                }
                catch (Exception error)
                {
                    Interlocked.Increment(ref errors);
                    lastError = error.Message;
                    put = null;
                    await Task.Delay(10);
                }
            }
        }
    }

    private sealed record Product(string Name, Func<Func<string, ValueTask>> CreateWriter);

    private sealed record Round(double Rate, double P50Milliseconds, double P99Milliseconds, double AllocatedBytes);
}
