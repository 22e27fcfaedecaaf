using System.Collections.Concurrent;
using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Bench;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Adds a fourth node to a cluster with a large data set under continuous writes. Measures the time until the node can vote, and
/// the effect on write latency.
/// </summary>
internal static class JoinBenchmark
{
    private const int PerSecond = 1_000;
    private const int Fillers = 256;
    private const int FillConnections = 24;

    // Prevents snapshots, so that the new node gets all entries from the log.
    private const string WholeLog = "actorquorum.snapshot { entries = 100000000, size = 1TiB, trailing-entries = 100000000 }\n";
    private static readonly TimeSpan Warmup = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(120);

    public static async Task RunAsync(int entries, int seconds)
    {
        await RunAsync(entries, seconds, "log");
        await RunAsync(entries, seconds, "snapshot");
    }

    /// <param name="entries">The number of puts before the node is added.</param>
    /// <param name="seconds">The duration of the control run, and the minimum duration of the run with the new node.</param>
    /// <param name="from">"log" to catch up from the log only, or "snapshot" to use the default snapshot settings.</param>
    public static async Task RunAsync(int entries, int seconds, string from)
    {
        using var cluster = new QuorumProcesses(from == "log" ? WholeLog : "");
        await cluster.StartAsync();
        var startedAt = Stopwatch.GetTimestamp();
        await FillAsync(cluster.Endpoints, entries);
        Report.Line(
            $"join from {from}: filled with {entries} entries of 100 bytes in {Stopwatch.GetElapsedTime(startedAt).TotalSeconds:0.0} s");

        using var load = new OpenLoop(cluster.Endpoints, PerSecond);
        await load.RunWhileAsync(Task.Delay(Warmup));
        var control = await load.RunWhileAsync(Task.Delay(TimeSpan.FromSeconds(seconds)));
        Print("control", control);
        using var watch = new JoinWatch();
        var joined = await load.RunWhileAsync(Task.WhenAll(JoinAsync(cluster, watch), Task.Delay(TimeSpan.FromSeconds(seconds))));
        var untilPromoted = joined.Until(watch.PromotedAfter);
        Print("with the join", joined);
        Print("with the join, until promotion", untilPromoted);
        Report.Line($"join from {from}: promoted {watch.PromotedAfter.TotalSeconds:0.00} s after it was added (goal 60 s)");
        Report.Line(
            $"join from {from}: p99 {joined.P99 / control.P99:0.00} times the control's (goal 2), ",
            $"p50 {joined.P50 / control.P50:0.00} times; ",
            $"until promotion {untilPromoted.P99 / control.P99:0.00} and {untilPromoted.P50 / control.P50:0.00} times");
        foreach (var line in watch.Lines) Report.Line($"  {line}");
    }

    private static void Print(string name, OpenLoopResult result)
    {
        Report.Line(
            $"  {name}: {result.Puts.Length} puts, p50 {result.P50:0.00} ms, p99 {result.P99:0.0} ms, ",
            $"max {result.Max:0.0} ms, {result.Errors} errors");
        if (result.FirstError is { } error) Report.Line($"    {error}");
    }

    private static async Task FillAsync(string[] endpoints, int entries)
    {
        var plan = new LoadPlan
        {
            Kind = "put", Endpoints = endpoints, Keyspace = Keyspace.Default, Clients = Fillers, Connections = FillConnections,
            Warmup = default, Duration = default, ValueBytes = 100, Keys = entries, ReadFraction = 0, IsSerializable = false,
        };
        LoadTarget[] targets = [.. endpoints.Select(address => new LoadTarget(address, plan))];
        var load = new FillLoad(entries);
        await Task.WhenAll(Enumerable.Range(0, FillConnections).Select(async number =>
        {
            var connection = new LoadConnection(targets, number, (Fillers + FillConnections - 1) / FillConnections);
            await Task.Run(() => connection.RunAsync(load, default));
            connection.Close();
        }));
        if (load.Acknowledged < entries) throw new InvalidOperationException($"{load.Acknowledged} of {entries} entries were written");
    }

    private static async Task JoinAsync(QuorumProcesses cluster, JoinWatch watch)
    {
        var (peer, client) = QuorumProcesses.Fourth;
        using var endpoint = new Endpoint(cluster.Endpoints[0]);
        watch.Begin();
        var newcomer = new MemberAddRequest { Name = "n4", PeerURLs = { "http://" + peer }, ClientURL = "http://" + client };
        await endpoint.CallAsync((node, options) => node.Cluster.MemberAddAsync(newcomer, options), CallTimeout);
        watch.AddLine("added");
        watch.Process = cluster.Join(watch.AddLine);
        while (true)
        {
            await Task.Delay(Poll);
            var answer = await endpoint.CallAsync((node, options) => node.Cluster.MemberListAsync(new(), options), CallTimeout);
            if (answer.Members.Single(member => member.Name == "n4") is { IsLearner: false }) break;
            if (watch.Elapsed > JoinTimeout)
                throw new TimeoutException($"not promoted after {JoinTimeout}: {string.Join('\n', watch.Lines)}");
        }

        watch.MarkPromoted();
    }

    /// <summary>The new node's process and its timestamped log lines.</summary>
    private sealed class JoinWatch : IDisposable
    {
        private readonly ConcurrentQueue<string> _lines = new();
        private long _startedAt;

        public ChildProcess? Process { get; set; }

        public TimeSpan PromotedAfter { get; private set; }

        public IEnumerable<string> Lines => _lines;

        public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_startedAt);

        public void Begin() => _startedAt = Stopwatch.GetTimestamp();

        public void AddLine(string line) => _lines.Enqueue(FormattableString.Invariant($"{Elapsed.TotalSeconds:00.00} s: {line}"));

        public void MarkPromoted() => PromotedAfter = Elapsed;

        public void Dispose() => Process?.Dispose();
    }
}
