using ActorQuorum.Locks;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// A secondary index for the queries that read a lock's queue (see <see cref="RangeFields.LockName"/>). A queue is ordered by create
/// revision and can share its prefix with application data, so the key index alone would have to scan the whole prefix for each waiter.
/// </summary>
/// <remarks>
/// Only queries maintain the cache, on any thread, so it costs writes nothing and cannot affect what a log entry does.
/// <list type="number">
/// <item>The first query collects the waiters from the lock's prefix, or from the leases if those are much fewer than its keys.</item>
/// <item>A later query applies the changes since the previous one. It collects the waiters again if that is cheaper, or if those changes
/// have been compacted.</item>
/// </list>
/// </remarks>
internal sealed class LockQueueCache(CompactedRevision compacted)
{
    /// <summary>A range with at most this many keys is cheap to scan, so it needs no cache entry.</summary>
    public const int MaxScannedKeys = 256;

    private const long MaxBytes = 16 << 20;
    private const int EntryBytes = 300;

    /// <summary>The cost of searching one lease for waiters, relative to that of scanning one key.</summary>
    private const int StepsPerLease = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<ByteString, SortedWaiters> _queues = [];
    private long _sizeBytes;

    /// <summary>
    /// Returns the waiters that a query selects, or null if the query must read its range from the key index. A keys-only query can get a
    /// later revision than that of <paramref name="index"/>, because a concurrent query with a newer index may have updated the cache.
    /// </summary>
    public WaiterPage? Read(in RangeFields range, KeyIndexRoot index)
    {
        if (range.LockName.IsEmpty || range.Revision > 0 || range.CountOnly || !SortedWaiters.CanList(range)) return null;
        if (range.Limit is <= 0 or > LockQueueScanner.PageKeys || !range.Interval.Start.Span.StartsWith(range.LockName.Span)) return null;
        var count = index.Count(range.Interval);
        if (count <= MaxScannedKeys || GetWaiters(ByteString.CopyFrom(range.LockName.Span), index) is not { } waiters) return null;
        if (!range.KeysOnly && waiters.Revision != index.Revision) return null;

        var found = waiters.List(range).Take((int)range.Limit + 1).ToList();
        var hasMore = found.Count > range.Limit;
        if (hasMore) found.RemoveAt(found.Count - 1);
        for (var i = 0; !range.KeysOnly && i < found.Count; i++) found[i] = index.FindLive(found[i].Key)!;
        return new(found, hasMore, count, waiters.Revision);
    }

    private static long Measure(ByteString name, SortedWaiters? waiters) =>
        waiters is null ? 0 : EntryBytes + name.Length + waiters.SizeBytes;

    /// <summary>Returns null if the waiters do not fit into the cache.</summary>
    private static SortedWaiters? Collect(ByteString name, IEnumerable<KeyVersion> candidates)
    {
        var waiters = new SortedWaiters();
        foreach (var version in candidates)
        {
            ReadMeter.Spend();
            if (LockWaiterKey.Matches(name, version.Key, version.Lease)) waiters = waiters.With(version);
            if (waiters.SizeBytes > MaxBytes) return null;
        }

        return waiters;
    }

    private static IEnumerable<KeyVersion> ListLeasedKeys(KeyIndexRoot index, KeyRange keys)
    {
        var layers = index.AllLayers;
        ReadMeter.Spend((long)index.Leases.Count * StepsPerLease);
        return index.Leases.All.Where(lease => lease.KeyCount > 0).SelectMany(lease => layers.ListLive(keys, lease.Id));
    }

    private SortedWaiters? GetWaiters(ByteString name, KeyIndexRoot index)
    {
        SortedWaiters? cached;
        lock (_gate) cached = _queues.GetValueOrDefault(name);
        if (cached?.Revision >= index.Revision) return cached;

        var prefix = LockWaiter.AllKeys(name);
        var keys = KeyRange.Of(prefix);
        var scanSteps = index.Count(prefix);
        var leaseSteps = ((long)index.Leases.Count * StepsPerLease) + (cached?.Count ?? 0);
        var waiters = (cached is null ? null : Update(name, cached, index, maxChanges: Math.Min(scanSteps, leaseSteps)))
            ?? Collect(name, leaseSteps < scanSteps ? ListLeasedKeys(index, keys) : index.AllLayers.ScanNewest(keys));
        if (waiters is null) return null;
        waiters = waiters with { Revision = index.Revision };
        Store(name, waiters);
        return waiters;
    }

    /// <summary>Applies the changes since a copy was made. Returns null if they are too many, or have been compacted.</summary>
    private SortedWaiters? Update(ByteString name, SortedWaiters cached, KeyIndexRoot index, long maxChanges)
    {
        var prefix = LockWaiter.AllKeys(name);
        if (compacted.Watermark.For(prefix) > cached.Revision) return null;
        var waiters = cached;
        foreach (var change in index.AllLayers.Changes(cached.Revision + 1, KeyRange.Of(prefix)))
        {
            if (maxChanges-- == 0 || waiters.SizeBytes > MaxBytes) return null;
            ReadMeter.Spend();
            if (!prefix.Contains(change.Key)) continue;
            waiters = waiters.Without(change.Key);
            if (index.FindLive(change.Key) is { } version && LockWaiterKey.Matches(name, version.Key, version.Lease))
                waiters = waiters.With(version);
        }

        // A concurrent compaction may have dropped changes during the loop.
        return compacted.Watermark.For(prefix) > cached.Revision ? null : waiters;
    }

    private void Store(ByteString name, SortedWaiters waiters)
    {
        lock (_gate)
        {
            var replaced = _queues.GetValueOrDefault(name);
            if (replaced?.Revision >= waiters.Revision) return;
            _sizeBytes += Measure(name, waiters) - Measure(name, replaced);
            if (_sizeBytes > MaxBytes)
            {
                // Most entries belong to queues that have become short, and the next query for any other restores its entry.
                _queues.Clear();
                _sizeBytes = Measure(name, waiters);
            }

            _queues[name] = waiters;
        }
    }
}

/// <summary>The result of <see cref="LockQueueCache.Read"/>.</summary>
/// <param name="Waiters">The waiters, up to the query's limit.</param>
/// <param name="HasMore">Whether the limit has cut off further waiters.</param>
/// <param name="Count">The number of all keys in the query's range.</param>
/// <param name="Revision">The revision that the result shows.</param>
internal sealed record WaiterPage(List<KeyVersion> Waiters, bool HasMore, int Count, long Revision);
