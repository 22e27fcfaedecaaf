using System.Diagnostics;
using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>The conditions that a cluster must reach by itself, once the load and the faults have ended.</summary>
internal sealed class AfterLoadChecks(PressurePlan plan, PressureCluster cluster, Violations violations) : IDisposable
{
    /// <summary>No metric counts the log's preallocated 256 KiB, the identity and a few hints.</summary>
    private const long UncountedBytes = (256 + 64) << 10;

    private static readonly string[] s_fileMetrics =
        ["actorquorum_log_size_bytes", "actorquorum_index_size_bytes", "actorquorum_values_size_bytes"];

    private readonly NodeConnection[] _nodes = [.. PressureCluster.Members.Select(member => new NodeConnection(member))];

    /// <summary>A minute, plus the time to read and write the fullest disk's files at the rate of background maintenance.</summary>
    public TimeSpan GetPatience()
    {
        var usedBytes = cluster.Disks.Max(disk => plan.Shape.DiskBytes - disk.FreeBytes);
        return TimeSpan.FromSeconds(60 + (2 * usedBytes / plan.MaintenanceRateBytes));
    }

    public Task AllAnswerAsync(string rule) => WaitAsync(rule, async () =>
    {
        foreach (var node in _nodes) await node.GetRevisionAsync(violations.Any);
        return null;
    });

    public Task PutsWorkAsync(string rule) => WaitAsync(rule, async () =>
    {
        var put = new PutRequest { Key = NodeConnection.Key("after"), Value = NodeConnection.Key(new('v', 1000)) };
        await _nodes[0].SendAsync(put, violations.Any);
        return null;
    });

    public Task CompactAsync() => WaitAsync("compaction works", async () =>
    {
        try
        {
            var revision = await _nodes[0].GetRevisionAsync(violations.Any);
            await _nodes[0].SendAsync(new CompactionRequest { Revision = revision }, violations.Any);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.OutOfRange)
        {
            // The cluster has already compacted this revision.
        }

        return null;
    });

    /// <summary>Hashes are comparable only at the same revision and after the same compaction.</summary>
    public Task HashesAgreeAsync() => WaitAsync("the hashes agree", async () =>
    {
        var request = new HashKVRequest { Revision = await _nodes[0].GetRevisionAsync(violations.Any) };
        var hashes = await Task.WhenAll(_nodes.Select(node => node.AskAsync<HashKVResponse>(request, violations.Any)));
        if (hashes.DistinctBy(hash => hash.CompactRevision).Count() > 1) return "the members have compacted different revisions";
        if (hashes.DistinctBy(hash => hash.Hash).Count() > 1)
            violations.Add("the hashes agree", $"revision {request.Revision} has {string.Join(", ", hashes.Select(hash => hash.Hash))}");
        return null;
    });

    /// <summary>Waits for background maintenance to finish, because a file is counted only when it is complete.</summary>
    public async Task DiskUseIsCountedAsync()
    {
        foreach (var (node, disk) in _nodes.Zip(cluster.Disks))
        {
            await WaitAsync("a node counts its files", async () =>
            {
                var reportedBytes = await node.SumMetricsAsync(s_fileMetrics, violations.Any);
                var files = disk.ListFiles().FindAll(file => file.Extension != ".snap");
                var realBytes = files.Sum(file => file.Length);
                if (realBytes <= reportedBytes + UncountedBytes) return null;
                var kinds = files.GroupBy(file => file.Extension).Select(kind => $"*{kind.Key} {kind.Sum(file => file.Length)}");
                return $"{node.Name} reports {reportedBytes} bytes, but its files have {realBytes} ({string.Join(", ", kinds)})";
            });
        }
    }

    public void Dispose()
    {
        foreach (var node in _nodes) node.Dispose();
    }

    /// <summary>Polls until <paramref name="findProblem"/> returns null. A failed call is a problem too.</summary>
    private async Task WaitAsync(string rule, Func<Task<string?>> findProblem)
    {
        var patience = GetPatience();
        var clock = Stopwatch.StartNew();
        while (true)
        {
            var problem = await DescribeAsync(findProblem);
            violations.Any.ThrowIfCancellationRequested();
            if (problem is null) return;
            if (clock.Elapsed > patience) violations.Add(rule, $"after {clock.Elapsed.TotalSeconds:0} s, {problem} ({DescribeDisks()})");
            await Task.Delay(TimeSpan.FromMilliseconds(250), violations.Any);
        }
    }

    private string DescribeDisks() => $"free MiB: {string.Join(", ", cluster.Disks.Select(disk => disk.FreeBytes >> 20))}";

    private static async Task<string?> DescribeAsync(Func<Task<string?>> findProblem)
    {
        try
        {
            return await findProblem();
        }
        catch (Exception e) when (e is RpcException or HttpRequestException)
        {
            return e is RpcException failure ? failure.Status.Detail : e.Message;
        }
    }
}
