using System.Diagnostics;
using ActorQuorum.Client.Calls;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Stores;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Benchmarks.Scale;

/// <summary>The cost of one item in microseconds. A CPU time is null if that side does not exist, or is not ActorQuorum's code.</summary>
internal sealed record ItemCost(double Elapsed, double? ServerCpu, double? CallerCpu);

/// <summary>
/// One run of a <see cref="ScaleCase"/> at one size. It gives the case its connections and its generated inputs, and measures the work.
/// </summary>
internal sealed class Trial(Target target, int size, CancellationToken timeLimit) : IAsyncDisposable
{
    private const int Callers = 32;
    private const int Samples = 1 << 16;
    private const int KeysPerTransaction = 100;
    private static readonly TimeSpan s_duration = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_quietPeriod = TimeSpan.FromMilliseconds(20);

    private readonly CancellationTokenSource _ended = CancellationTokenSource.CreateLinkedTokenSource(timeLimit);
    private readonly List<IDisposable> _owned = [];

    public int Size => size;

    public Via Via => target.Via;

    public Target Target => target;

    /// <summary>Whether the trial only gets the code compiled and loaded, so that it neither repeats work nor waits for quiet.</summary>
    public bool IsWarmUp { get; init; }

    /// <summary>Cancelled at the time limit, and when the trial ends.</summary>
    public CancellationToken Ended => field == default ? field = _ended.Token : field;

    public Random Random { get; } = new(Seed: size);

    /// <summary>A name that no other trial on this target uses.</summary>
    public string Name { get; } = $"size{size}";

    public string Prefix => $"{Name}/";

    public StoreRange AllKeys => StoreRange.StartingWith(Prefix);

    public QuorumStore Store => target.Store;

    public CallInvoker Calls => field ??= Via is Via.Json or Via.Page ? Own(new JsonCalls(target.Address)) : Connect().Calls;

    public KV.KVClient KV => new(Calls);

    public Lease.LeaseClient Leases => new(Calls);

    public ItemCost? Cost { get; private set; }

    /// <summary>Fails the trial if the product has returned something else than the case expects.</summary>
    public static void Check(long actual, long expected)
    {
        if (actual != expected) throw new InvalidOperationException($"expected {expected}, but got {actual}");
    }

    /// <summary>Disposes a resource when the trial ends.</summary>
    public T Own<T>(T resource)
        where T : IDisposable
    {
        lock (_owned) _owned.Add(resource);
        return resource;
    }

    public Endpoint Connect(Login? login = null) => Own(new Endpoint(target.Address, login, target.Tls, maxResponseBytes: int.MaxValue));

    /// <summary>Starts a host that uses the target's client or embedded node.</summary>
    public async Task<IHost> StartHostAsync(Action<IServiceCollection> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        if (target.Node is { } node) builder.Services.AddSingleton<IQuorumNode>(node);
        else builder.Services.AddSingleton(target.Client!);
        configure(builder.Services);
        var host = Own(builder.Build());
        await host.StartAsync(Ended);
        return host;
    }

    /// <summary>Returns distinct names of different lengths, in random order. None is a prefix of another.</summary>
    public string[] CreateNames(int count) =>
        [.. Enumerable.Range(0, count).Select(i => $"{Random.GetHexString(Random.Next(4, 24), lowercase: true)}-{i}-")];

    public string[] CreateKeys(int count) => [.. CreateNames(count).Select(name => Prefix + name)];

    public string CreateValue() => Random.GetHexString(Random.Next(20, 180));

    /// <summary>Stores <see cref="Size"/> new keys, and returns them.</summary>
    public Task<string[]> FillAsync(long lease = 0) => FillAsync(CreateKeys(size), CreateValue, lease);

    public async Task<string[]> FillAsync(string[] keys, Func<string> createValue, long lease = 0)
    {
        StoreTransaction[] transactions =
        [
            .. keys.Chunk(KeysPerTransaction)
                .Select(chunk => chunk.Aggregate(new StoreTransaction(), (writes, key) => writes.Put(key, createValue(), lease))),
        ];
        await ForEachAsync(transactions, transaction => Store.CommitAsync(transaction, Ended));
        return keys;
    }

    public Task ForEachAsync<T>(IEnumerable<T> items, Func<T, Task> call, int callers = Callers) => Parallel.ForEachAsync(
        items, new ParallelOptions { MaxDegreeOfParallelism = callers, CancellationToken = Ended }, (item, _) => new(call(item)));

    public async Task WaitUntilAsync(Func<Task<bool>> condition)
    {
        while (!await condition()) await Task.Delay(s_quietPeriod, Ended);
    }

    /// <summary>Runs a command that needs no server, and returns the number of lines that it has printed.</summary>
    public async Task<int> RunOfflineAqAsync(params string[] arguments)
    {
        var lines = 0;
        await using var aq = new ChildProcess([target.Aq, .. arguments], new() { OnOutput = _ => lines++ });
        return await aq.WaitForExitAsync().WaitAsync(Ended) == 0 ? lines : throw new InvalidOperationException(aq.Errors);
    }

    /// <summary>Runs a command against the target, and returns the number of lines that it has printed.</summary>
    public Task<int> RunAqAsync(params string[] arguments) => RunOfflineAqAsync([.. arguments, "--endpoints", target.Address]);

    /// <summary>Measures one call for each item.</summary>
    public Task MeasureEachAsync<T>(T[] items, Func<T, Task> call, int callers = Callers) =>
        MeasureAsync(items.Length, () => ForEachAsync(items, call, callers));

    /// <summary>Measures calls for items that are picked at random.</summary>
    public Task SampleAsync<T>(T[] items, Func<T, Task> call, int callers = Callers)
    {
        var (picked, next) = (Random.GetItems(items, Samples), -1);
        return RepeatAsync(() => call(picked[Interlocked.Increment(ref next) % Samples]), itemsEach: 1, callers);
    }

    /// <summary>Measures work that can be done again, such as a read. By default, each run handles <see cref="Size"/> items.</summary>
    public async Task RepeatAsync(Func<Task> work, int? itemsEach = null, int callers = 1)
    {
        // The next garbage collection moves everything that the set-up has stored, so provoke it before the measurement.
        if (!IsWarmUp) await RunForAsync(s_duration / 2);
        await MeasureAsync(async () => await RunForAsync(IsWarmUp ? TimeSpan.Zero : s_duration) * (itemsEach ?? size));

        async Task<long> RunForAsync(TimeSpan duration)
        {
            var (clock, runs) = (Stopwatch.StartNew(), 0L);
            await Task.WhenAll(new int[callers].Select(async _ =>
            {
                do
                {
                    await work();
                    Interlocked.Increment(ref runs);
                }
                while (clock.Elapsed < duration);
            }));
            return runs;
        }
    }

    /// <summary>Measures work that is done once.</summary>
    public Task MeasureAsync(int items, Func<Task> work) => MeasureAsync(async () =>
    {
        await work();
        return items;
    });

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        lock (_owned) _owned.AsEnumerable().Reverse().ToList().ForEach(resource => resource.Dispose());
        _ended.Dispose();
    }

    private async Task MeasureAsync(Func<Task<long>> work)
    {
        if (!IsWarmUp) await WaitUntilQuietAsync();
        var (start, server, caller) = (Stopwatch.GetTimestamp(), ReadServerCpu(), ReadCallerCpu());
        var items = await work();
        Cost = new(
            Stopwatch.GetElapsedTime(start).TotalMicroseconds / items,
            (ReadServerCpu() - server)?.TotalMicroseconds / items,
            (ReadCallerCpu() - caller)?.TotalMicroseconds / items);
    }

    private TimeSpan? ReadServerCpu() => Via == Via.Embedded ? null : CpuClock.Read(target.ProcessId);

    private TimeSpan? ReadCallerCpu() => Via switch
    {
        Via.Client or Via.Embedded => CpuClock.Read(Environment.ProcessId),
        Via.Aq => CpuClock.ReadEndedChildren(),
        _ => null,
    };

    /// <summary>Gives the background work of the set-up up to a second to end, so that it is not charged to the items.</summary>
    private async Task WaitUntilQuietAsync()
    {
        GC.Collect();
        for (var attempt = 0; attempt < 50; attempt++)
        {
            var before = ReadCpu();
            await Task.Delay(s_quietPeriod, Ended);
            if (ReadCpu() - before < s_quietPeriod / 5) return;
        }

        TimeSpan ReadCpu() => CpuClock.Read(Environment.ProcessId) + (ReadServerCpu() ?? TimeSpan.Zero);
    }
}
