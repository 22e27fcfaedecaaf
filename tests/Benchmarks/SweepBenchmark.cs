using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Measures how much the index files of a node grow while it frees garbage. Only the highest keys are deleted, so the merge must rewrite
/// most of the index before it frees any key.
/// </summary>
internal sealed class SweepBenchmark(ThreeProcesses cluster, Func<int, ByteString> getKey)
{
    private const double KeptShare = 0.55;
    private const int KeysPerDelete = 150_000;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_samplePeriod = TimeSpan.FromMilliseconds(20);

    /// <summary>Longer than replaced files wait for a snapshot.</summary>
    private static readonly TimeSpan s_quietTime = TimeSpan.FromSeconds(8);

    public async Task RunAsync(int keys)
    {
        using var leader = new Endpoint(cluster.Endpoints[await cluster.FindLeaderAsync()]);
        for (var first = (int)(KeptShare * keys); first < keys; first += KeysPerDelete)
        {
            var delete = new DeleteRangeRequest { Key = getKey(first), RangeEnd = getKey(first + KeysPerDelete) };
            await leader.CallAsync((node, call) => node.KV.DeleteRangeAsync(delete, call), s_timeout);
        }

        var put = await leader.CallAsync((node, call) => node.KV.PutAsync(new() { Key = getKey(0) }, call), s_timeout);
        await WaitUntilQuietAsync(cluster.MeasureIndexes());

        var before = cluster.MeasureIndexes();
        await leader.CallAsync((node, call) => node.KV.CompactAsync(new() { Revision = put.Header.Revision }, call), s_timeout);
        var growthBytes = await WaitUntilQuietAsync(before);
        var after = cluster.MeasureIndexes();
        Report.Line(
            $"sweep: the index files of a node shrank from {before.Values.Max() >> 20} to {after.Values.Max() >> 20} MiB, ",
            $"and grew by at most {growthBytes >> 20} MiB in between");
    }

    /// <summary>Returns the most by which the index of any node has exceeded its earlier size.</summary>
    private async Task<long> WaitUntilQuietAsync(Dictionary<string, long> before)
    {
        var growthBytes = 0L;
        var totalBytes = 0L;
        for (var quiet = Stopwatch.StartNew(); quiet.Elapsed < s_quietTime;)
        {
            await Task.Delay(s_samplePeriod);
            var sizes = cluster.MeasureIndexes();
            growthBytes = Math.Max(growthBytes, sizes.Max(node => node.Value - before[node.Key]));
            if (sizes.Values.Sum() != totalBytes) quiet.Restart();
            totalBytes = sizes.Values.Sum();
        }

        return growthBytes;
    }
}
