using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Takes snapshots of a large state while clients put small values. Measures elections, timer delay and memory, compared with a
/// run without snapshots.
/// </summary>
internal static class SnapshotBenchmark
{
    private const int BasePort = 24_300;
    private const int ValueBytes = 64 << 10;
    private const int Fillers = 64;
    private const int PutsPerSecond = 1000;
    private static readonly TimeSpan s_control = TimeSpan.FromSeconds(5);

    public static async Task RunAsync(int mebibytes)
    {
        using var files = new ScratchFolder();
        var members = Enumerable.Range(1, 3)
            .Select(i => new MemberContact($"n{i}", $"127.0.0.1:{BasePort + i}", $"127.0.0.1:{BasePort + 10 + i}"))
            .ToArray();
        var nodes = new List<QuorumNode>();
        try
        {
            foreach (var member in members)
            {
                // Snapshots are only taken when this program requests one.
                nodes.Add(await QuorumNode.StartAsync(new()
                {
                    Name = member.Name, DataDirectory = Path.Combine(files.Path, member.Name), ClusterName = "bench", Members = members,
                    Snapshot = new() { Entries = int.MaxValue, SizeBytes = long.MaxValue, TrailingEntries = 1000 },
                }, NullLoggerFactory.Instance));
            }

            await FillAsync(nodes[0], mebibytes);
            await MeasureAsync(nodes, mebibytes);
        }
        finally
        {
            foreach (var node in nodes) await node.DisposeAsync();
        }
    }

    private static async Task MeasureAsync(List<QuorumNode> nodes, int mebibytes)
    {
        var leader = nodes.First(node => node.Status.Role == ActorQuorum.Role.Leader);
        var term = leader.Status.Term;
        using var stop = new CancellationTokenSource();
        var load = LoadAsync(leader, stop.Token);
        using var control = new Probe();
        await Task.Delay(s_control);
        var baseline = control.Take();

        // The first snapshot also deletes the large log that it covers. The second snapshot shows the steady state.
        for (var round = 1; round <= 2; round++)
        {
            GC.Collect();
            using var probe = new Probe();
            var startedAt = Stopwatch.GetTimestamp();
            using (var export = await ((IServedNode)leader).ExportAsync(default))
            {
                var elapsed = Stopwatch.GetElapsedTime(startedAt);
                var (delay, growthBytes) = probe.Take();
                Report.Line(
                    $"snapshot {round} of {mebibytes} MiB: {elapsed.TotalSeconds:0.0} s, ",
                    $"{export.SizeBytes / elapsed.TotalSeconds / (1 << 20):0} MiB/s");
                Report.Line(
                    $"  elections {nodes.Max(node => node.Status.Term) - term}, ",
                    $"max timer delay {delay.TotalMilliseconds:0} ms (control {baseline.Late.TotalMilliseconds:0} ms)");
                Report.Line($"  memory +{growthBytes >> 20} MiB = {100.0 * growthBytes / ((long)mebibytes << 20):0.0} % of the state");
            }
        }

        await stop.CancelAsync();
        var seconds = await load;
        Report.Line(
            $"puts meanwhile: {seconds.Count}, p50 {Report.Median(seconds) * 1000:0.0} ms, ",
            $"p99 {seconds.Order().ElementAt(seconds.Count * 99 / 100) * 1000:0.0} ms");
    }

    private static async Task FillAsync(QuorumNode node, int mebibytes)
    {
        var last = (int)((long)mebibytes * (1 << 20) / ValueBytes);
        var next = -1;
        await Task.WhenAll(Enumerable.Range(0, Fillers).Select(_ => Task.Run(async () =>
        {
            while (Interlocked.Increment(ref next) is var number && number < last)
                await node.ProposeAsync(Put(number, new byte[ValueBytes]));
        })));
    }

    private static async Task<List<double>> LoadAsync(QuorumNode node, CancellationToken stop)
    {
        var seconds = new List<double>();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        var inFlight = new List<Task<double>>();
        for (var number = 0; !stop.IsCancellationRequested; await timer.WaitForNextTickAsync(default))
        {
            for (var i = 0; i < PutsPerSecond / 100; i++) inFlight.Add(TimeAsync(node, number++ % 1000));
            var completed = inFlight.Where(put => put.IsCompleted).ToHashSet();
            seconds.AddRange(await Task.WhenAll(completed));
            inFlight.RemoveAll(completed.Contains);
        }

        seconds.AddRange(await Task.WhenAll(inFlight));
        return seconds;
    }

    private static async Task<double> TimeAsync(QuorumNode node, int number)
    {
        var startedAt = Stopwatch.GetTimestamp();
        await node.ProposeAsync(Put(number, new byte[100], "load"));
        return Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
    }

    private static ReadOnlyMemory<byte> Put(int number, byte[] value, string prefix = "key") =>
        Command.Encode(CommandKind.Put, new PutRequest
        {
            Key = ByteString.CopyFromUtf8(FormattableString.Invariant($"{prefix}{number:d6}")),
            Value = UnsafeByteOperations.UnsafeWrap(value),
        });

    /// <summary>Measures heap growth and how late a timer fires. The timer has the same period as the nodes' timers.</summary>
    private sealed class Probe : IDisposable
    {
        private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(25);
        private readonly Timer _timer;
        private readonly long _heapBytes = GC.GetTotalMemory(forceFullCollection: true);
        private long _last = Stopwatch.GetTimestamp();
        private long _maxDelayTicks;
        private long _maxBytes;

        public Probe() => _timer = new(_ => Sample(), null, s_period, s_period);

        /// <summary>Returns the maximum timer delay and the maximum heap growth.</summary>
        public (TimeSpan Late, long GrownBytes) Take() =>
            (new(Interlocked.Read(ref _maxDelayTicks)), Math.Max(0, Interlocked.Read(ref _maxBytes) - _heapBytes));

        public void Dispose() => _timer.Dispose();

        private void Sample()
        {
            var now = Stopwatch.GetTimestamp();
            var delay = Stopwatch.GetElapsedTime(Interlocked.Exchange(ref _last, now), now) - s_period;
            if (delay.Ticks > Interlocked.Read(ref _maxDelayTicks)) Interlocked.Exchange(ref _maxDelayTicks, delay.Ticks);

            // The total includes uncollected garbage, so it overstates the live memory.
            var bytes = GC.GetTotalMemory(forceFullCollection: false);
            if (bytes > Interlocked.Read(ref _maxBytes)) Interlocked.Exchange(ref _maxBytes, bytes);
        }
    }
}
