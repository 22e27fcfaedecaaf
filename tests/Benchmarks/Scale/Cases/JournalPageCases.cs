using System.Numerics;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using Google.Protobuf;
using static ActorQuorum.Benchmarks.Scale.Trial;
using static ActorQuorum.Etcd.RangeRequest.Types;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>
/// The requests that the web page's <c>journal/reads.js</c> sends. The size is the number of events. An item is one refresh of a view,
/// which shows the first persistence IDs or the newest events.
/// </summary>
internal static class JournalPageCases
{
    private const int Events = 2000;
    private const int PageSize = 30;
    private const int FirstIndexKeys = 64;
    private static readonly PersistenceKeys s_keys = new(PersistenceKeys.DefaultPrefix);

    public static ScaleCase[] All { get; } =
    [
        View("page-journal-ids", Events, size => size, (trial, _) => ReadIdsAsync(trial)),
        View("page-journal-of-id", 300, _ => 1, (trial, id) => ReadOfIdAsync(trial, KeyName.Of(id))),
        View("page-journal-of-tag", Events, _ => 100, (trial, _) => ReadOfIndexAsync(trial, s_keys.Index(KeyName.Of(trial.Name)))),
        View("page-journal-all", Events, _ => 100, (trial, _) => ReadOfIndexAsync(trial, s_keys.AllIndex)),

        // An item is an event here, because "Measure the size" reads all events.
        JournalCases.Create("page-journal-size", Events, Via.Page, async trial =>
        {
            await JournalCases.FillAsync(trial, ids: 100);
            await trial.RepeatAsync(async () =>
            {
                var request = Select(s_keys.Key('e'), limit: 1);
                while (await ReadAsync(trial, request) is var page && page.Count == request.Limit)
                    (request.Key, request.Limit) = (PersistenceKeys.After(page[^1].Key), Math.Min(8 * request.Limit, 256));
            });
        }),
    ];

    private static ScaleCase View(string name, int size, Func<int, int> countIds, Func<Trial, string, Task> refresh) =>
        JournalCases.Create(name, size, Via.Page, async trial =>
        {
            var id = (await JournalCases.FillAsync(trial, countIds(trial.Size)))[0];
            await trial.RepeatAsync(() => refresh(trial, id), itemsEach: 1);
        });

    private static async Task ReadIdsAsync(Trial trial)
    {
        var entries = await ReadAsync(trial, Select(s_keys.Ids, PageSize));
        await ReadTogetherAsync(trial, entries.Select(entry => KeyName.FromKey(entry.Key.Span[s_keys.Ids.Length..])).SelectMany(id =>
            (RangeRequest[])[new() { Key = s_keys.Head(id) }, Count(s_keys.Key('e', id.Span)), Count(s_keys.Key('s', id.Span))]));

        static RangeRequest Count(ByteString prefix) => new(Select(prefix, limit: 0)) { CountOnly = true };
    }

    private static async Task ReadOfIdAsync(Trial trial, KeyName id)
    {
        await ReadAsync(trial, new() { Key = s_keys.Head(id) });
        var start = await FindStartAsync(trial, number => s_keys.Record(id, number), end: trial.Size + 1);
        var records = await ReadAsync(trial, new(Select(s_keys.Key('e', id.Span), PageSize + 2)) { Key = start, KeysOnly = true });
        Check(await ReadRecordsAsync(trial, records.Reverse().Select(record => record.Key)), PageSize);
    }

    private static async Task ReadOfIndexAsync(Trial trial, ByteString index)
    {
        var start = await FindStartAsync(trial, epoch => PersistenceKeys.IndexEpoch(index, (int)epoch), end: 1L << 31);
        for (var limit = FirstIndexKeys; ; limit *= 4)
        {
            var keys = await ReadAsync(trial, new(Select(index, limit))
            {
                Key = start, SortTarget = SortTarget.Create, SortOrder = SortOrder.Descend,
            });
            var isTruncated = keys.Count == limit;
            var entries = keys.Where(key => !isTruncated || key.CreateRevision > keys[^1].CreateRevision)
                .SelectMany(key => SharedIndexEntry.Read(index, key)).OrderByDescending(entry => entry.LastOffset);
            var records = await ReadRecordsAsync(trial, entries.Select(entry => s_keys.Record(entry.Id, entry.LastSequenceNr)));
            if (records < PageSize && isTruncated) continue;
            Check(records, PageSize);
            return;
        }
    }

    /// <summary>Finds the last number that leaves a page of keys before the end, with one transaction for each base-32 digit.</summary>
    private static async Task<ByteString> FindStartAsync(Trial trial, Func<long, ByteString> toKey, long end)
    {
        var start = 0L;
        for (var step = 1L << (BitOperations.Log2((ulong)end) / 5 * 5); step > 0; step /= 32)
        {
            var counts = await ReadTogetherAsync(trial, Enumerable.Range(1, 31).Select(digit => start + (digit * step))
                .Where(number => number < end)
                .Select(number => new RangeRequest { Key = toKey(number), RangeEnd = toKey(end), CountOnly = true }));
            start += step * counts.Count(response => response.ResponseRange.Count >= PageSize);
        }

        return toKey(start);
    }

    private static async Task<int> ReadRecordsAsync(Trial trial, IEnumerable<ByteString> keys)
    {
        var records = 0;
        foreach (var key in keys.Take(PageSize)) records += (await ReadAsync(trial, new() { Key = key })).Count;
        return records;
    }

    private static RangeRequest Select(ByteString prefix, int limit) =>
        new() { Key = prefix, RangeEnd = ByteString.CopyFrom(PersistenceKeys.WithPrefix(prefix).RangeEnd.Span), Limit = limit };

    private static async Task<IList<KeyValue>> ReadAsync(Trial trial, RangeRequest request) =>
        (await trial.KV.RangeAsync(new(request) { Serializable = true, Revision = -1 })).Kvs;

    private static async Task<IList<ResponseOp>> ReadTogetherAsync(Trial trial, IEnumerable<RangeRequest> ranges)
    {
        RequestOp[] reads = [.. ranges.Select(range => new RequestOp { RequestRange = new(range) { Serializable = true } })];
        return reads.Length == 0 ? [] : (await trial.KV.TxnAsync(new() { Success = { reads } })).Responses;
    }
}
