using System.Diagnostics;
using ActorQuorum.Client;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Proofs.Loads;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>A modest user of the healthy majority. It holds a lock, and gets, lists and deletes keys over its own connections.</summary>
internal sealed class Bystander(DiskFiller filler, Violations violations) : IDisposable
{
    private const int Keys = 1024;
    private const int ListedKeys = 3;
    private const int MaxSmallReadBytes = 256 << 10;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(50);

    /// <summary>Three nodes, their writers and the scans share the machine, so this is far above the usual wait.</summary>
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(1);

    private readonly NodeConnection[] _nodes = [new(1), new(2)];

    public Latencies Gets { get; } = new();

    public Latencies Ranges { get; } = new();

    public Latencies Deletes { get; } = new();

    /// <summary>A larger read takes turns with the scans, and may be refused for its memory.</summary>
    public static bool IsShortRangeSmall(LoadShape shape) => ListedKeys * (shape.KeyBytes + shape.ValueBytes) <= MaxSmallReadBytes;

    /// <summary>Stores the keys to delete. Later, puts may be refused.</summary>
    public async Task PrepareAsync(CancellationToken stop)
    {
        foreach (var numbers in Enumerable.Range(0, Keys).Chunk(128))
        {
            var puts = numbers.Select(number => new RequestOp { RequestPut = new() { Key = GetKey(number) } });
            await _nodes[0].SendAsync(new TxnRequest { Success = { puts } }, stop);
        }
    }

    public async Task HoldLockAsync(TaskCompletionSource acquired, CancellationToken stop)
    {
        using var client = new QuorumClient(PressureCluster.GetClientAddress(1), PressureCluster.GetClientAddress(2));
        await using var locks = new QuorumLocks(client.Store, new() { TimeToLive = TimeSpan.FromSeconds(5) });
        var held = await locks.AcquireAsync("bystander", stop);
        acquired.SetResult();
        using var loss = held.Lost.Register(() => violations.Add("a holder keeps its lock", "the lock with a lease of 5 s was lost"));
        await Task.Delay(Timeout.Infinite, stop);
    }

    public Task GetAsync(CancellationToken stop) =>
        RepeatAsync(key => new RangeRequest { Key = key }, Gets, "gets are answered", isExcused: _ => false, stop);

    /// <summary>Lists three keys of the load. The read is local, so it waits for nothing but other reads.</summary>
    public Task ListAsync(CancellationToken stop) =>
        RepeatAsync(_ => Scanner.CreateRequest(ListedKeys), Ranges, "short ranges are answered", isExcused: _ => false, stop);

    public void CheckWaits()
    {
        if (Ranges.Percentile > s_maxWait || Gets.Percentile > s_maxWait)
            violations.Add("a light client does not wait for heavy ones", $"gets: {Gets}; short ranges: {Ranges}");
    }

    public Task DeleteAsync(CancellationToken stop) =>
        RepeatAsync(key => new DeleteRangeRequest { Key = key }, Deletes, "deletes are answered", filler.HasStarvedNodesSince, stop);

    public void Dispose()
    {
        foreach (var node in _nodes) node.Dispose();
    }

    private static ByteString GetKey(int number) => NodeConnection.Key($"bystander-key/{number % Keys}");

    /// <summary>Whether a get is late because its member reports that the other program left no disk space for new entries.</summary>
    private async Task<bool> WaitsForRoomAsync(Task call, NodeConnection node, long start, CancellationToken stop)
    {
        await Task.WhenAny(call, Task.Delay(s_maxWait / 2, stop));
        try
        {
            return !call.IsCompleted && filler.HasStarvedNodesSince(start) && await node.HasProblemAsync("cannot-catch-up", stop);
        }
        catch (HttpRequestException)
        {
            // The get reports a member that does not answer.
            return false;
        }
    }

    /// <summary>A member with a full disk sends its clients away. The other one must then answer, within the same time.</summary>
    private async Task SendAsync(NodeConnection node, IMessage request, CancellationToken stop)
    {
        try
        {
            await node.SendAsync(request, stop);
        }
        catch (RpcException refusal) when (refusal.StatusCode == StatusCode.Unavailable)
        {
            if (!await node.HasProblemAsync("disk-full", stop) && !await node.HasProblemAsync("withdrawn", stop)) throw;
            await _nodes.First(other => other != node).SendAsync(request, stop);
        }
    }

    private async Task RepeatAsync(
        Func<ByteString, IMessage> createRequest, Latencies latencies, string rule, Func<long, bool> isExcused, CancellationToken stop)
    {
        for (var number = 0; ; number++)
        {
            await Task.Delay(s_pause, stop);
            var node = _nodes[number % _nodes.Length];
            var start = Stopwatch.GetTimestamp();
            try
            {
                var request = createRequest(GetKey(number));
                var call = SendAsync(node, request, stop);
                if (request is RangeRequest { Serializable: false } && await WaitsForRoomAsync(call, node, start, stop)) continue;
                await call;
                latencies.Add(Stopwatch.GetElapsedTime(start));
            }
            catch (RpcException e) when (!stop.IsCancellationRequested)
            {
                if (isExcused(start)) continue;
                violations.Add(rule, $"{node.Name} failed after {Stopwatch.GetElapsedTime(start).TotalSeconds:0.0} s: {e.Status.Detail}");
            }
        }
    }
}

/// <summary>The durations of answered calls.</summary>
internal sealed class Latencies
{
    private readonly List<TimeSpan> _all = [];

    public void Add(TimeSpan duration) => _all.Add(duration);

    public void Add(Latencies other) => _all.AddRange(other._all);

    /// <summary>The time within which 99 % were answered.</summary>
    public TimeSpan Percentile => _all.Order().ElementAtOrDefault((int)Math.Ceiling(_all.Count * 0.99) - 1);

    public override string ToString() => _all.Count == 0
        ? "none"
        : $"99 % of {_all.Count} within {Percentile.TotalMilliseconds:0} ms and all within {_all.Max().TotalMilliseconds:0} ms";
}
