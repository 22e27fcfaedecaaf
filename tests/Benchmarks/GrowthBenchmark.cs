using System.Diagnostics;
using System.Globalization;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Bench;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Benchmarks;

/// <summary>Fills a store, and measures its memory, its disk, its pauses and a restart after <c>kill -9</c>.</summary>
internal sealed class GrowthBenchmark(int valueBytes, string[] options)
{
    private const int Clients = 8;
    private const int Rounds = 9;
    private const int Restarts = 5;
    private const int Namespaces = 1000;
    private const int PutsPerTransaction = 100;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);

    /// <summary>Gives keys of 31 bytes.</summary>
    private static readonly Keyspace s_keys = Keyspace.Named("registry.pods.default");

    private int Nodes => int.Parse(Find("nodes") ?? "3", CultureInfo.InvariantCulture);

    public async Task RunAsync(int[] sizes)
    {
        using ThreeProcesses cluster = options.Contains("etcd") ? new EtcdProcesses() : Create(Find("aq"), portOffset: 0);
        using var other = Find("against") is { } program ? Create(program, portOffset: 40) : null;
        await GrowAsync(cluster, sizes);
        if (other is not null) await GrowAsync(other, sizes);
        if (options.Contains("load")) await CompareLoadsAsync(other is null ? [cluster] : [cluster, other], sizes[^1]);
        else if (other is not null) await ComparePagesAsync(cluster, other, sizes[^1]);
        if (options.Contains("sweep")) await new SweepBenchmark(cluster, GetKey).RunAsync(sizes[^1]);
    }

    private static ByteString GetKey(int number) => s_keys.ToStoredKey(number.ToString("D8", CultureInfo.InvariantCulture));

    private static Task<RangeResponse> ReadPageAsync(Endpoint endpoint, int first, int limit) => endpoint.CallAsync(
        (node, call) => node.KV.RangeAsync(new() { Key = GetKey(first), RangeEnd = s_keys.ToStoredKey("a"), Limit = limit }, call),
        s_timeout);

    private string? Find(string name) =>
        Array.Find(options, option => option.StartsWith(name + "=", StringComparison.Ordinal))?[(name.Length + 1)..];

    private QuorumProcesses Create(string? program, int portOffset) => new(nodes: Nodes, portOffset: portOffset)
    {
        Program = program, HeapBytes = Find("heap") is { } heap ? long.Parse(heap, CultureInfo.InvariantCulture) << 20 : null,
    };

    private void Kill(ThreeProcesses cluster)
    {
        for (var i = 0; i < Nodes; i++) cluster.Kill(i);
    }

    /// <summary>Only one of the two clusters runs at a time.</summary>
    private async Task CompareRestartsAsync(ThreeProcesses cluster, int keys)
    {
        using var empty = Create((cluster as QuorumProcesses)?.Program ?? Find("aq"), portOffset: 20);
        List<(double Empty, double Full)> times = [];
        for (var round = 0; round < Restarts; round++)
        {
            Kill(cluster);
            if (round == 0)
            {
                await empty.StartAsync();
                Kill(empty);
            }

            var emptySeconds = await TimeStartAsync(empty, keys: 0);
            Kill(empty);
            times.Add((emptySeconds, await TimeStartAsync(cluster, keys)));
        }

        double[] ratios = [.. times.Select(time => time.Full / time.Empty)];
        Report.Line(
            $"restart, until a linearizable read succeeds on each node: {Report.Median(times.Select(time => time.Full)):0.0} s, ",
            $"{Report.Median(ratios):0.00} times an empty ActorQuorum (first {ratios[0]:0.00}, highest {ratios.Max():0.00})");
    }

    private static async Task<double> TimeStartAsync(ThreeProcesses cluster, int keys)
    {
        var watch = Stopwatch.StartNew();
        await cluster.StartAsync(endpoint =>
            endpoint.CallAsync((node, call) => node.KV.RangeAsync(new() { Key = GetKey(0) }, call), TimeSpan.FromSeconds(1)));
        var seconds = watch.Elapsed.TotalSeconds;
        using var first = new Endpoint(cluster.Endpoints[0]);
        return (await ReadPageAsync(first, 0, limit: 1)).Count == keys ? seconds : throw new InvalidOperationException("Keys are missing.");
    }

    private async Task GrowAsync(ThreeProcesses cluster, int[] sizes)
    {
        await cluster.StartAsync();
        foreach (var (first, keys) in sizes.Prepend(0).Zip(sizes))
        {
            using var node = new Endpoint(cluster.Endpoints[0]);
            var (firstTerm, watch) = (await GetTermAsync(node), Stopwatch.StartNew());
            await FillAsync(cluster, first, keys);
            var written = (double)cluster.Processes[0]!.WrittenBytes / (keys - first) / (GetKey(0).Length + valueBytes);
            Report.Line(
                $"{(cluster as QuorumProcesses)?.Program ?? cluster.Name}, {keys} keys of {valueBytes} bytes: ",
                $"fill {watch.Elapsed.TotalSeconds:0} s, ",
                $"disk of a node {(cluster.DiskBytes / Nodes) >> 20} MiB, {written:0.0} bytes written for each stored byte");
            Report.Line(
                $"{await GetTermAsync(node) - firstTerm} elections, ",
                $"private memory of the largest node {cluster.Processes.Max(process => process?.PrivateBytes) >> 20} MiB");
            if (cluster is QuorumProcesses) await ReportPausesAsync(cluster);
            await CompareRestartsAsync(cluster, keys);
        }
    }

    /// <summary>Each kind begins without cached files. Otherwise the cluster that was filled last would be faster.</summary>
    private async Task CompareLoadsAsync(ThreeProcesses[] large, int keys)
    {
        using var small = Create(Find("aq"), portOffset: 20);
        await small.StartAsync();
        Report.Line($"The lines of each kind are: a store of 10,000 keys, the large one, and any other program's.");
        foreach (var kind in (string[])["get", "put"])
        {
            var plan = ClusterLoad.CreatePlan(kind, 64, string.Join(',', small.Endpoints))
                with { Keyspace = s_keys, ValueBytes = valueBytes, Duration = TimeSpan.FromSeconds(1) };
            LoadPlan[] plans =
                [plan, .. large.Select(cluster => plan with { Endpoints = cluster.Endpoints, Keys = keys, DoKeysExist = true })];
            foreach (var cluster in large) cluster.EvictFiles();
            await ClusterLoad.CompareAsync(Rounds, plans, warmup: TimeSpan.FromSeconds(30));
        }
    }

    private static async Task ComparePagesAsync(ThreeProcesses cluster, QuorumProcesses other, int keys)
    {
        using Endpoint own = new(cluster.Endpoints[await cluster.FindLeaderAsync()]);
        using Endpoint theirs = new(other.Endpoints[await other.FindLeaderAsync()]);
        await Task.WhenAll(TimeAsync(own, seconds: 30), TimeAsync(theirs, seconds: 30));
        List<(double Own, double Theirs)> times = [];
        for (var round = 0; round < Rounds; round++) times.Add((await TimeAsync(own, 0.5), await TimeAsync(theirs, 0.5)));
        Report.Line(
            $"a page of 500 with its count: {Report.Median([.. times.Select(time => time.Own)]):0.00} ms, ",
            $"{Report.Median([.. times.Select(time => time.Own / time.Theirs)]):0.00} times the time of {other.Program}");

        async Task<double> TimeAsync(Endpoint endpoint, double seconds)
        {
            var (watch, pages) = (Stopwatch.StartNew(), 0);
            for (; watch.Elapsed.TotalSeconds < seconds; pages++) await ReadPageAsync(endpoint, Random.Shared.Next(keys), limit: 500);
            return watch.Elapsed.TotalMilliseconds / pages;
        }
    }

    private async Task FillAsync(ThreeProcesses cluster, int first, int end)
    {
        using var leader = new Endpoint(cluster.Endpoints[await cluster.FindLeaderAsync()]);
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(client => FillAsync(leader, client, first, end - first)));
    }

    private static async Task<ulong> GetTermAsync(Endpoint endpoint) =>
        (await endpoint.CallAsync((node, options) => node.Maintenance.StatusAsync(new(), options), s_timeout)).RaftTerm;

    /// <summary>A cluster gets its keys in many places at once, like the namespaces of Kubernetes. One node gets them in order.</summary>
    private async Task FillAsync(Endpoint endpoint, int client, int lowest, int keys)
    {
        var bytes = new byte[valueBytes];
        Random.Shared.NextBytes(bytes);
        var value = ByteString.CopyFrom(bytes);
        for (var first = client * PutsPerTransaction; first < keys; first += Clients * PutsPerTransaction)
        {
            var request = new TxnRequest();
            for (var i = first; i < Math.Min(keys, first + PutsPerTransaction); i++)
            {
                var offset = Nodes == 1 || keys % Namespaces > 0 ? i : (i % Namespaces * (keys / Namespaces)) + (i / Namespaces);
                request.Success.Add(new RequestOp { RequestPut = new() { Key = GetKey(lowest + offset), Value = value } });
            }

            await endpoint.CallAsync((node, options) => node.KV.TxnAsync(request, options), s_timeout);
        }
    }

    /// <summary>Prints the highest occupied bucket of each histogram, among all nodes.</summary>
    private static async Task ReportPausesAsync(ThreeProcesses cluster)
    {
        using var http = new HttpClient();
        var pages = await Task.WhenAll(cluster.Endpoints.Select(address => http.GetStringAsync($"http://{address}/metrics")));
        foreach (var name in (string[])["actorquorum_gc_pause_seconds", "actorquorum_loop_delay_seconds"])
            Report.Line($"{name}: at most {pages.Max(page => FindHighestBucket(page, name))}");
    }

    private static double FindHighestBucket(string page, string name)
    {
        string[] buckets = [.. page.Split('\n').Where(line => line.StartsWith($"{name}_bucket", StringComparison.Ordinal))];
        var bound = buckets.First(line => line.Split(' ')[^1] == buckets[^1].Split(' ')[^1]).Split('"')[^2];
        return bound == "+Inf" ? double.PositiveInfinity : double.Parse(bound, CultureInfo.InvariantCulture);
    }
}
