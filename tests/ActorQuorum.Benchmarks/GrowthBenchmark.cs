using System.Diagnostics;
using System.Globalization;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Benchmarks;

/// <summary>Fills a store of three nodes, and measures its memory, its disk, its pauses and a restart after <c>kill -9</c>.</summary>
internal static class GrowthBenchmark
{
    private const int Clients = 4;
    private const int PutsPerTransaction = 100;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);

    public static async Task RunAsync(ThreeProcesses cluster, int keys, int valueBytes)
    {
        using (cluster)
        {
            await cluster.StartAsync();
            using var leader = new Endpoint(cluster.Endpoints[await cluster.FindLeaderAsync()]);
            var firstTerm = await GetTermAsync(leader);
            var watch = Stopwatch.StartNew();
            await Task.WhenAll(Enumerable.Range(0, Clients).Select(client => FillAsync(leader, client, keys, valueBytes)));
            Report.Line(
                $"{cluster.Name}, {keys} keys of {valueBytes} bytes: fill {watch.Elapsed.TotalSeconds:0} s, ",
                $"{await GetTermAsync(leader) - firstTerm} elections, private memory of the largest node ",
                $"{cluster.Processes.Max(process => process!.PrivateBytes) >> 20} MiB, disk of a node {(cluster.DiskBytes / 3) >> 20} MiB");
            if (cluster is QuorumProcesses) await ReportPausesAsync(cluster);

            for (var i = 0; i < 3; i++) cluster.Kill(i);
            watch.Restart();
            await cluster.StartAsync();
            Report.Line($"restart until a write succeeds on each node: {watch.Elapsed.TotalSeconds:0.0} s");
        }
    }

    private static async Task<ulong> GetTermAsync(Endpoint endpoint) =>
        (await endpoint.CallAsync((node, options) => node.Maintenance.StatusAsync(new(), options), s_timeout)).RaftTerm;

    private static async Task FillAsync(Endpoint endpoint, int client, int keys, int valueBytes)
    {
        var bytes = new byte[valueBytes];
        Random.Shared.NextBytes(bytes);
        var value = ByteString.CopyFrom(bytes);
        for (var first = client * PutsPerTransaction; first < keys; first += Clients * PutsPerTransaction)
        {
            var request = new TxnRequest();
            for (var i = first; i < Math.Min(keys, first + PutsPerTransaction); i++)
            {
                var key = ByteString.CopyFromUtf8($"/registry/pods/{i % 997:x8}/pod-{i}");
                request.Success.Add(new RequestOp { RequestPut = new() { Key = key, Value = value } });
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
