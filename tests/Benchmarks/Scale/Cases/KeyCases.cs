using ActorQuorum.Etcd;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Stores;
using Grpc.Core;
using static ActorQuorum.Benchmarks.Scale.Trial;
using static Google.Protobuf.ByteString;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>Reads and writes. The size is the number of keys in the store, or of the operations in a transaction.</summary>
internal static class KeyCases
{
    private const int Keys = 3000;

    public static ScaleCase[] All { get; } =
    [
        new("put", Keys, Via.DotNet, async trial =>
            await trial.SampleAsync(await trial.FillAsync(), key => trial.Store.PutAsync(key, key))),
        new("put", Keys, Via.Wire, async trial =>
            await trial.SampleAsync(await trial.FillAsync(), key => PutAsync(trial.KV, key))),

        // The size is the number of concurrent callers.
        new("put-callers", 500, Via.DotNet, trial =>
            trial.SampleAsync(trial.CreateKeys(100), key => trial.Store.PutAsync(key, key), callers: trial.Size)),
        new("get", Keys, Via.DotNet, async trial =>
            await trial.SampleAsync(await trial.FillAsync(), key => trial.Store.GetAsync(key))),
        new("get", Keys, Via.Wire, async trial =>
            await trial.SampleAsync(await trial.FillAsync(), key => GetAsync(trial.KV, key))),
        ReadAll("range", Via.DotNet, async trial => await trial.Store.ReadAllAsync(trial.AllKeys).CountAsync()),
        ReadAll("range", Via.Wire, async trial => (await trial.KV.RangeAsync(Select(trial.AllKeys))).Kvs.Count),
        ReadAll("range-sorted", Via.Grpc, async trial =>
        {
            var request = Select(trial.AllKeys);
            request.SortTarget = RangeRequest.Types.SortTarget.Value;
            return (await trial.KV.RangeAsync(request)).Kvs.Count;
        }),
        new("range-history", Keys, Via.Grpc, async trial =>
        {
            var keys = await trial.FillAsync();
            var request = Select(trial.AllKeys);
            request.Revision = await trial.Store.PutAsync(keys[0], "");
            await trial.FillAsync(keys, trial.CreateValue);
            await trial.RepeatAsync(async () => Check((await trial.KV.RangeAsync(request)).Kvs.Count, trial.Size));
        }),
        new("range-page", Keys, Via.Grpc, async trial =>
            await trial.SampleAsync(await trial.FillAsync(), async key =>
            {
                var request = Select(StoreRange.From(key));
                request.Limit = 20;
                await trial.KV.RangeAsync(request);
            })),
        new("count", Keys, Via.DotNet, async trial =>
            await trial.SampleAsync(await trial.FillAsync(), key => trial.Store.CountAsync(StoreRange.From(key)))),
        new("delete-range", Keys, Via.DotNet, async trial =>
        {
            await trial.FillAsync();
            await trial.MeasureAsync(trial.Size, async () => Check(await trial.Store.DeleteAsync(trial.AllKeys), trial.Size));
        }),
        new("delete-range", Keys, Via.Wire, async trial =>
        {
            await trial.FillAsync();
            var all = Select(trial.AllKeys);
            var request = new DeleteRangeRequest { Key = all.Key, RangeEnd = all.RangeEnd, PrevKv = true };
            await trial.MeasureAsync(trial.Size, async () => Check((await trial.KV.DeleteRangeAsync(request)).Deleted, trial.Size));
        }),
        new("get-after-deletes", Keys, Via.Grpc, async trial =>
        {
            await trial.FillAsync();
            await trial.Store.DeleteAsync(trial.AllKeys);
            await trial.RepeatAsync(async () => await trial.KV.RangeAsync(Select(trial.AllKeys)), itemsEach: 1, callers: 8);
        }),
        new("txn", 12, Via.DotNet, trial => MeasureTransactionsAsync(trial, keys =>
            trial.Store.CommitAsync(keys.Aggregate(new StoreTransaction(), (writes, key) => writes.WhenMissing(key).Put(key, key))))),
        new("txn", 12, Via.Wire, trial => MeasureTransactionsAsync(trial, async keys => await trial.KV.TxnAsync(new()
        {
            Compare = { keys.Select(key => StoreCondition.CreatedAt(CopyFromUtf8(key), 0)) },
            Success = { keys.Select(key => new RequestOp { RequestPut = CreatePut(key) }) },
        }))),
        new("compact", Keys, Via.Grpc, async trial =>
        {
            var keys = await trial.FillAsync(await trial.FillAsync(), trial.CreateValue);
            var request = new CompactionRequest { Revision = await trial.Store.PutAsync(keys[0], ""), Physical = true };
            await trial.MeasureAsync(trial.Size, async () => await trial.KV.CompactAsync(request));
        }),
        new("hash", Keys, Via.Grpc, async trial =>
        {
            await trial.FillAsync();
            await trial.RepeatAsync(async () => await new Maintenance.MaintenanceClient(trial.Calls).HashKVAsync(new()));
        }),
        new("snapshot", Keys, Via.Wire, async trial =>
        {
            await trial.FillAsync();
            await trial.MeasureAsync(trial.Size, async () =>
            {
                using var call = new Maintenance.MaintenanceClient(trial.Calls).Snapshot(new());
                await call.ResponseStream.ReadAllAsync().CountAsync();
            });
        }),
    ];

    public static RangeRequest Select(StoreRange range) =>
        new() { Key = CopyFrom(range.Interval.Start.Span), RangeEnd = CopyFrom(range.Interval.RangeEnd.Span) };

    public static async Task PutAsync(KV.KVClient client, string key) => await client.PutAsync(CreatePut(key));

    public static async Task GetAsync(KV.KVClient client, string key) =>
        Check((await client.RangeAsync(new() { Key = CopyFromUtf8(key) })).Count, 1);

    /// <summary>Creates a case that reads all keys and returns their number.</summary>
    public static ScaleCase ReadAll(string name, Via interfaces, Func<Trial, Task<int>> read) => new(name, Keys, interfaces, async trial =>
    {
        await trial.FillAsync();
        await trial.RepeatAsync(async () => Check(await read(trial), trial.Size));
    });

    private static PutRequest CreatePut(string key) => new() { Key = CopyFromUtf8(key), Value = CopyFromUtf8(key) };

    private static Task MeasureTransactionsAsync(Trial trial, Func<string[], Task> commit)
    {
        var keys = trial.CreateKeys(trial.IsWarmUp ? 10 : 12_000);
        return trial.MeasureAsync(keys.Length, () => trial.ForEachAsync(keys.Chunk(trial.Size), commit));
    }
}
