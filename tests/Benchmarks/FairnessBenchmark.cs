using System.Diagnostics;
using System.Runtime.CompilerServices;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures how long a light client waits beside scans, and beside a large delete with many watchers.</summary>
internal sealed class FairnessBenchmark(ThreeProcesses cluster, string address)
{
    private const int Records = 200_000;
    private const int Routes = 30_000;
    private const int Scans = 16;
    private const int Watchers = 60;
    private const int Deletes = 5;

    private static readonly TimeSpan s_scanTime = TimeSpan.FromSeconds(15);

    /// <summary>Keeps only the size of an answer, because the clients share the processors with the nodes.</summary>
    private static readonly Marshaller<StrongBox<int>> s_size = new((_, _) => { }, context => new(context.PayloadLength));

    private readonly Dictionary<string, List<double>> _waits = new() { ["get"] = [], ["range"] = [], ["lock"] = [] };
    private int _refused;

    public static async Task RunAsync(string[] programs)
    {
        const string ColdCache = "actorquorum.storage.cache-size = 1MiB\n";
        var builds = programs.DefaultIfEmpty().Select(program => new QuorumProcesses(ColdCache) { Program = program });
        foreach (var cluster in builds.Prepend<ThreeProcesses>(new EtcdProcesses()))
        {
            using var owned = cluster;
            await cluster.StartAsync();
            await new FairnessBenchmark(cluster, cluster.Endpoints[await cluster.FindLeaderAsync()]).MeasureAsync();
        }
    }

    private static ByteString Key(string prefix, int number) => ByteString.CopyFromUtf8($"{prefix}/{number:d8}");

    private static Method<T, StrongBox<int>> Define<T>(MethodType type, string service, string name)
        where T : IMessage =>
        new(type, $"etcdserverpb.{service}", name, Marshallers.Create<T>(request => request.ToByteArray(), _ => default!), s_size);

    private GrpcChannel Connect() => GrpcChannel.ForAddress($"http://{address}", new() { MaxReceiveMessageSize = null });

    private async Task MeasureAsync()
    {
        await FillAsync("records", Records);
        await BesideAsync(() => Task.Delay(TimeSpan.FromSeconds(3)));
        Print("alone");
        cluster.EvictFiles();
        var clock = Stopwatch.StartNew();
        var scans = new int[Scans];
        await BesideAsync(async () => scans = await Task.WhenAll(scans.Select(_ => ScanAsync(clock))));
        Print($"beside {Scans} scanners, which read half of {Records} keys {scans.Sum() / clock.Elapsed.TotalSeconds:0.0} times a second");
        List<double> seconds = [];
        for (var round = 0; round < Deletes; round++) seconds.Add(await DeleteAsync());
        Print($"beside deletes of {Routes} keys with {Watchers} watchers, which took {Report.Median(seconds):0.00} processor seconds each");
    }

    private void Print(string situation)
    {
        var waits = _waits.Select(kind => $"{kind.Key} {Report.Percentile(kind.Value, 0.99):0} ms");
        Report.Line($"{cluster.Name}, {situation}: p99 of {_waits["get"].Count}: {string.Join(", ", waits)}; {_refused} refused");
        foreach (var kind in _waits.Values) kind.Clear();
        _refused = 0;
    }

    private async Task FillAsync(string prefix, int count)
    {
        using var node = new Endpoint(address);
        var value = ByteString.CopyFrom(new byte[100]);
        await Parallel.ForEachAsync(Enumerable.Range(0, count).Chunk(100), async (numbers, stop) =>
        {
            var puts = numbers.Select(number => new RequestOp { RequestPut = new() { Key = Key(prefix, number), Value = value } });
            await node.KV.TxnAsync(new() { Success = { puts } }, cancellationToken: stop);
        });
    }

    private async Task<int> ScanAsync(Stopwatch clock)
    {
        using var channel = Connect();
        var method = Define<RangeRequest>(MethodType.Unary, "KV", "Range");
        var request = new RangeRequest { Key = Key("records", 0), RangeEnd = Key("records", Records / 2) };
        var count = 0;
        while (clock.Elapsed < s_scanTime)
        {
            try
            {
                await channel.CreateCallInvoker().AsyncUnaryCall(method, null, default, request);
                count++;
            }
            catch (RpcException)
            {
                // A scan may be refused.
            }
        }

        return count;
    }

    /// <summary>Returns the processor seconds of the watchers' member.</summary>
    private async Task<double> DeleteAsync()
    {
        await FillAsync("routes", Routes);
        var (first, end) = (Key("routes", 0), Key("routes", Routes));
        var channels = Enumerable.Range(0, Watchers).Select(_ => Connect()).ToList();
        var method = Define<WatchRequest>(MethodType.DuplexStreaming, "Watch", "Watch");
        var watches = channels.ConvertAll(channel => channel.CreateCallInvoker().AsyncDuplexStreamingCall(method, null, default));
        foreach (var watch in watches)
        {
            await watch.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = first, RangeEnd = end } });
            await watch.ResponseStream.MoveNext();
        }

        // Background maintenance for the new keys must not count toward the delete.
        await Task.Delay(TimeSpan.FromSeconds(2));
        using var node = new Endpoint(address);
        var process = cluster.Processes[Array.IndexOf(cluster.Endpoints, address)]!;
        var before = process.ProcessorTime;
        await BesideAsync(async () =>
        {
            await node.KV.DeleteRangeAsync(new() { Key = first, RangeEnd = end });
            foreach (var hasAnswer in watches.ConvertAll(watch => watch.ResponseStream.MoveNext())) await hasAnswer;
        });
        var used = process.ProcessorTime - before;
        if (watches.Exists(watch => watch.ResponseStream.Current?.Value is null or < Routes))
            throw new InvalidOperationException("a watcher has not got its events");
        channels.ForEach(channel => channel.Dispose());
        return used.TotalSeconds;
    }

    /// <summary>Each kind of request has its own loop, with a pause of 10 ms. A lock counts until it is held.</summary>
    private async Task BesideAsync(Func<Task> heavy)
    {
        using var node = new Endpoint(address);
        using var client = new QuorumClient(address);
        await using var locks = new QuorumLocks(client.Store);
        await (await locks.AcquireAsync("light")).DisposeAsync();
        await node.KV.RangeAsync(new() { Key = Key("records", 0) });
        var running = heavy();
        await Task.WhenAll(
            running, RepeatAsync("get", key => ReadAsync(key, count: 1)), RepeatAsync("range", key => ReadAsync(key, count: 3)),
            RepeatAsync("lock", async _ => await locks.AcquireAsync("light")));

        async Task<IAsyncDisposable?> ReadAsync(int first, int count)
        {
            var end = count == 1 ? ByteString.Empty : Key("records", first + count);
            await node.KV.RangeAsync(new() { Key = Key("records", first), RangeEnd = end });
            return null;
        }

        async Task RepeatAsync(string kind, Func<int, Task<IAsyncDisposable?>> request)
        {
            for (; !running.IsCompleted; await Task.Delay(10))
            {
                var startedAt = Stopwatch.GetTimestamp();
                try
                {
                    await using var held = await request(Random.Shared.Next(Records));
                    _waits[kind].Add(Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds);
                }
                catch (Exception refusal) when (refusal is RpcException or QuorumException)
                {
                    Interlocked.Increment(ref _refused);
                }
            }
        }
    }
}
