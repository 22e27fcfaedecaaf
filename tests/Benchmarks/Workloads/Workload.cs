using System.Security.Cryptography;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Benchmarks.Workloads;

/// <summary>A kind of work that real programs do, in a store like that of a medium Kubernetes cluster.</summary>
/// <param name="Name">Selects it on the command line.</param>
/// <param name="Callers">How many callers repeat it at the same time.</param>
/// <param name="PrepareAsync">Returns the step that a caller repeats.</param>
internal sealed record Workload(string Name, int Callers, Func<Caller, Task<Func<Task>>> PrepareAsync)
{
    private const int Objects = 30_000;
    private const int SmallKeys = 200_000;
    private const int PutsPerTxn = 100;
    private const int WatchedObjects = 10_000;

    private static readonly ByteString s_small = CreateValue(100);
    private static readonly ByteString s_object = CreateValue(2000);
    private static readonly ByteString s_large = CreateValue(256 << 10);

    /// <summary>The reads come first, because the writes change the history.</summary>
    public static IReadOnlyList<Workload> All { get; } =
    [
        Of("get", 64, caller => caller.ReadAsync(1, SmallKey(Draw(SmallKeys)))),
        Of("get-object", 64, caller => caller.ReadAsync(1, ObjectKey(Draw(Objects)))),
        Of("get-large", 6, caller => caller.ReadAsync(1, "/large/read")),
        Of("list-objects", 6, caller => ListAsync(caller, 500, $"/registry/pods/{Draw(Objects / 500):d3}/")),
        Of("list-small", 6, caller => ListAsync(caller, 1000, $"/small/{Draw(SmallKeys / 1000):d3}/")),
        Of("list-ten", 64, caller => ListTenAsync(caller, Draw(SmallKeys - 10))),
        Of("watch-past", 3, WatchPastAsync),
        Of("put", 64, caller => caller.PutAsync(SmallKey(Draw(SmallKeys)), s_small)),
        Of("update", 64, caller => UpdateAsync(caller, ObjectKey(Draw(Objects)))),
        new("notify", 64, caller => PrepareNotifyAsync(caller, watches: 1)),
        new("fan-out", 3, caller => PrepareNotifyAsync(caller, watches: 300)),
        new("lock-free", 64, caller => PrepareLockAsync(caller, $"/locks/own-{caller.Number}")),
        new("lock-queue", 16, caller => PrepareLockAsync(caller, "/locks/shared")),
        Of("register", 64, RegisterAsync),
        new("renew-once", 6, PrepareRenewalAsync),
        new("renew-stream", 3, PrepareRenewalsAsync),
        Of("connect", 6, ConnectAsync),
        Of("put-hundred", 6, caller => PutAllAsync(caller, Enumerable.Range(0, PutsPerTxn).Select(_ => $"/new/{Guid.NewGuid()}"), s_small)),
        Of("put-large", 6, caller => caller.PutAsync($"/large/{caller.Number}", s_large)),
    ];

    /// <summary>Returns the revision before the objects.</summary>
    public static async Task<long> FillAsync(Endpoint node)
    {
        var caller = new Caller(node, 0, 0, CancellationToken.None);
        await PutAllAsync(caller, Enumerable.Range(0, SmallKeys).Shuffle().Select(SmallKey), s_small);
        await caller.PutAsync("/large/read", s_large);
        var revision = (await caller.ReadAsync(1, "/large/read")).Header.Revision;
        await PutAllAsync(caller, Enumerable.Range(0, Objects).Shuffle().Select(ObjectKey), s_object);
        return revision;
    }

    private static Workload Of(string name, int callers, Func<Caller, Task> step) =>
        new(name, callers, caller => Task.FromResult(() => step(caller)));

    private static ByteString CreateValue(int sizeBytes) => ByteString.CopyFrom(RandomNumberGenerator.GetBytes(sizeBytes));

    private static int Draw(int count) => Random.Shared.Next(count);

    private static string SmallKey(int number) => $"/small/{number / 1000:d3}/{number:d6}";

    private static string ObjectKey(int number) => $"/registry/pods/{number / 500:d3}/{number:d6}";

    private static Task<RangeResponse> ListAsync(Caller caller, int keys, string prefix) =>
        caller.ReadAsync(keys, prefix, Caller.EndOf(prefix));

    private static Task<RangeResponse> ListTenAsync(Caller caller, int first) =>
        caller.ReadAsync(10, SmallKey(first), Caller.Key(SmallKey(first + 10)));

    private static async Task PutAllAsync(Caller caller, IEnumerable<string> keys, ByteString value)
    {
        foreach (var some in keys.Chunk(PutsPerTxn))
            await caller.Node.KV.TxnAsync(new() { Success = { some.Select(key => Caller.Put(key, value)) } });
    }

    private static async Task WatchPastAsync(Caller caller)
    {
        const string Prefix = "/registry/pods/";
        var first = caller.FilledAt + 1 + ((Objects - WatchedObjects) / PutsPerTxn);
        var request = new WatchCreateRequest { Key = Caller.Key(Prefix), RangeEnd = Caller.EndOf(Prefix), StartRevision = first };
        using var watch = await caller.WatchAsync(request);
        await Caller.ReceiveAsync(watch, WatchedObjects);
    }

    private static async Task UpdateAsync(Caller caller, string key)
    {
        var old = (await caller.ReadAsync(1, key)).Kvs[0];
        await caller.Node.KV.TxnAsync(new()
        {
            Compare = { new Compare { Key = old.Key, Target = Compare.Types.CompareTarget.Mod, ModRevision = old.ModRevision } },
            Success = { Caller.Put(key, s_object) },
            Failure = { new RequestOp { RequestRange = new() { Key = old.Key } } },
        });
    }

    private static async Task<Func<Task>> PrepareNotifyAsync(Caller caller, int watches)
    {
        var key = $"/watched/{caller.Number}";
        var watch = await caller.WatchAsync(new() { Key = Caller.Key(key), PrevKv = true }, watches);
        return () => Task.WhenAll(caller.PutAsync(key, s_small), Caller.ReceiveAsync(watch, watches));
    }

    private static Task<Func<Task>> PrepareLockAsync(Caller caller, string name)
    {
        var client = new QuorumClient(caller.Node.Address);
        var locks = new QuorumLocks(client.Store);
        caller.Stop.Register(client.Dispose);
        caller.Stop.Register(locks.Dispose);
        return Task.FromResult<Func<Task>>(async () => await (await locks.AcquireAsync(name)).ReleaseAsync());
    }

    private static async Task RegisterAsync(Caller caller)
    {
        var lease = await caller.GrantAsync();
        await caller.PutAsync($"/services/{lease}", s_small, lease);
        await caller.Node.Lease.LeaseRevokeAsync(new() { ID = lease });
    }

    private static async Task<Func<Task>> PrepareRenewalAsync(Caller caller)
    {
        long[] leases = [await caller.GrantAsync()];
        return async () =>
        {
            using var stream = caller.Node.Lease.LeaseKeepAlive();
            await RenewAsync(stream, leases);
        };
    }

    private static async Task<Func<Task>> PrepareRenewalsAsync(Caller caller)
    {
        var leases = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => caller.GrantAsync()));
        var stream = caller.Node.Lease.LeaseKeepAlive(cancellationToken: caller.Stop);
        return () => RenewAsync(stream, leases);
    }

    private static async Task RenewAsync(AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream, long[] leases)
    {
        foreach (var lease in leases) await stream.RequestStream.WriteAsync(new() { ID = lease });
        foreach (var lease in leases)
            if (!await stream.ResponseStream.MoveNext() || stream.ResponseStream.Current.TTL <= 0)
                throw new InvalidOperationException($"The lease {lease} was not renewed.");
    }

    private static async Task ConnectAsync(Caller caller)
    {
        using var node = new Endpoint(caller.Node.Address);
        await node.KV.RangeAsync(new() { Key = Caller.Key(SmallKey(0)) });
    }
}
