using System.Runtime.CompilerServices;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Responses;

/// <summary>
/// Builds the responses to range requests. A plain read of the newest revision is encoded directly from the index. For historical,
/// sorted or filtered reads, the keys are collected first.
/// </summary>
internal static class RangeResponseBuilder
{
    /// <summary>Extra buffer capacity for a sort with a limit, so that a small limit does not cause a sort after every few keys.</summary>
    private const int SpareKeys = 8;

    /// <summary>Like <see cref="SpareKeys"/>, but larger because each sort by value reads the remaining values again.</summary>
    private const int SpareValues = 256;

    private const int MaxCachedKeys = 256;
    private const int MaxCachedKeyBytes = 1 << 10;

    /// <summary>Returns the response, or null if it would be too large.</summary>
    /// <remarks>
    /// A read-only query stops if the memory budget cannot hold the collected keys. A replicated command continues regardless, because
    /// every member must compute the same size, and only one command runs at a time.
    /// </remarks>
    public static EncodedResponse? Encode(
        IKeyReader index, in RangeFields fields, long revision, long sizeLimitBytes, MemoryBudget? memory, bool isQuery = true)
    {
        // Kubernetes reads each later page of a list at the revision of the first page. If the keys at that revision can be counted
        // cheaply, such a page is encoded directly, without scanning the rest of the range.
        var isHistoricalPage = revision != IKeyReader.Newest && isQuery && fields.IsInKeyOrder && !fields.Interval.IsSingle;
        var historicalCount = isHistoricalPage ? index.TryCount(fields.Interval, revision) : null;
        if ((revision != IKeyReader.Newest && historicalCount is null) || !fields.IsInKeyOrder)
        {
            return CollectAndEncode(index, fields, revision, sizeLimitBytes, memory, isQuery);
        }

        if (fields.Interval.IsSingle && !fields.CountOnly)
        {
            if (index.FindLive(fields.Interval.Start.Span) is not { } version) return default(EncodedResponse);
            return KeyValueResponseEncoder.Range([version], fields.KeysOnly, hasMore: false, count: 1, long.MaxValue, memory);
        }

        // Fast path: if the range has only a few keys, one scan both lists and counts them.
        if (revision == IKeyReader.Newest && !fields.CountOnly && fields.Limit is <= 0 or >= FewKeys.Length)
        {
            var few = default(FewKeys);
            if (index.TryListFirst(fields.Interval, few) is { } found && found < FewKeys.Length)
                return KeyValueResponseEncoder.Range(few[..found], fields.KeysOnly, hasMore: false, found, sizeLimitBytes, memory);
        }

        var count = historicalCount ?? index.Count(fields.Interval);
        var selected = fields.CountOnly ? 0 : fields.Limit > 0 ? (int)Math.Min(fields.Limit, count) : count;
        return KeyValueResponseEncoder.Range(index, fields, revision, selected, count, sizeLimitBytes, memory);
    }

    private static EncodedResponse? CollectAndEncode(
        IKeyReader index, in RangeFields fields, long revision, long sizeLimitBytes, MemoryBudget? memory, bool isQuery)
    {
        var (count, matches, sizeBytes, loadedBytes) = (0, 0, 0L, 0L);
        var spare = fields.SortTarget == SortTarget.Value ? SpareValues : SpareKeys;

        // Cache the keys of a short range, because scanning the SSTables twice would cost more.
        var liveKeys = revision == IKeyReader.Newest ? index.Count(fields.Interval) : (int?)null;
        ReadMeter.Expect(liveKeys ?? 0);
        List<KeyVersion>? cached = liveKeys <= MaxCachedKeys ? [] : null;
        foreach (var version in liveKeys is { } known ? index.ScanCounted(fields.Interval, known) : index.Scan(fields.Interval, revision))
        {
            count++;
            if (version.Key.Length > MaxCachedKeyBytes) cached = null;
            cached?.Add(version);
            if (fields.CountOnly || IsOutOfBounds(version, fields)) continue;
            matches++;
            loadedBytes += index.MeasureLoaded(version);
            sizeBytes += KeyValueResponseEncoder.GetSize(version, fields.KeysOnly);

            // Further keys would not enlarge the sort buffer, and the size matters only for an untruncated response.
            if (liveKeys is not null && cached is null && fields.Limit > 0 && (matches - spare) / 2 >= fields.Limit) break;
        }

        count = liveKeys ?? count;

        // The size of an untruncated response does not depend on its order, so skip the sort if the response will not be built.
        var hasMore = fields.Limit > 0 && matches > fields.Limit;
        if (!hasMore)
        {
            sizeBytes += WireWriter.NumberFieldSize((ulong)count);
            if (sizeBytes > sizeLimitBytes) return null;

            // Reserve and release at once, only to test whether the response would fit.
            if (memory is null || !memory.TryReserveResponse(sizeBytes)) return new EncodedResponse(sizeBytes, default);
            memory.ReturnResponse(sizeBytes);
        }

        // As in etcd, the limit is applied before sorting if the request has a sort target but neither a sort order nor revision bounds.
        // The same holds trivially if no sort is needed.
        var isSorted = fields.SortTarget != SortTarget.Key || fields.SortOrder == SortOrder.Descending;
        var isLimitedFirst = !isSorted || (fields.SortOrder == SortOrder.None && !fields.HasRevisionBounds);
        var capacity = hasMore ? (int)Math.Min(matches, isLimitedFirst ? fields.Limit + 1 : (2 * fields.Limit) + spare) : matches;
        var workBytes = capacity * (VersionSort.GetBytesPerKey(fields.SortTarget) + (loadedBytes / Math.Max(1, matches)));

        // A query always charges the sort buffer to the budget, and gives up if it does not fit. A replicated command may give up only if
        // that cannot change its result: the response size is already known (!hasMore), and the response is too large to be remembered for
        // retries. It is charged only if its keys come from SSTables (loadedBytes).
        var budget = isQuery || (loadedBytes > 0 && !hasMore && sizeBytes > MemoryBudget.SmallBytes) ? memory : null;
        if (budget?.TryReserveResponse(workBytes) == false) return new EncodedResponse(isQuery ? workBytes : sizeBytes, default);
        try
        {
            using var scan = cached is null ? index.Scan(fields.Interval, revision) : new(cached);
            var found = Collect(scan, fields, new KeyVersion[capacity], isLimitedFirst);
            if (isSorted) VersionSort.Sort(found, fields.SortTarget, fields.SortOrder == SortOrder.Descending);
            if (hasMore && found.Length > fields.Limit) found = found[..(int)fields.Limit];
            return KeyValueResponseEncoder.Range(found, fields.KeysOnly, hasMore, count, sizeLimitBytes, memory);
        }
        finally
        {
            budget?.ReturnResponse(workBytes);
        }
    }

    /// <summary>
    /// Collects the keys that can be in the response. Whenever the buffer is full, it is sorted and truncated to the limit, and
    /// later keys that sort after the last remaining one are skipped (a top-k selection).
    /// </summary>
    private static Span<KeyVersion> Collect(LiveKeys scan, in RangeFields fields, KeyVersion[] found, bool isLimitedFirst)
    {
        var filled = 0;
        var isDescending = fields.SortOrder == SortOrder.Descending;
        KeyVersion? cutoff = null;
        while (found.Length > 0 && scan.MoveNext())
        {
            var version = scan.Current;
            if (IsOutOfBounds(version, fields)) continue;
            if (cutoff is not null && VersionSort.Compare(version, cutoff, fields.SortTarget, isDescending) > 0) continue;
            if (filled == found.Length)
            {
                if (isLimitedFirst || fields.Limit <= 0 || fields.Limit >= filled) break;
                VersionSort.Sort(found, fields.SortTarget, isDescending);
                filled = (int)fields.Limit;
                if (fields.SortTarget != SortTarget.Value) cutoff = found[filled - 1];
            }

            found[filled++] = version;
        }

        return found.AsSpan(0, filled);
    }

    private static bool IsOutOfBounds(KeyVersion version, in RangeFields fields) =>
        (fields.MaxModRevision != 0 && version.ModRevision > fields.MaxModRevision)
        || (fields.MinModRevision != 0 && version.ModRevision < fields.MinModRevision)
        || (fields.MaxCreateRevision != 0 && version.CreateRevision > fields.MaxCreateRevision)
        || (fields.MinCreateRevision != 0 && version.CreateRevision < fields.MinCreateRevision);

    [InlineArray(Length)]
    private struct FewKeys
    {
        public const int Length = 24;

        private KeyVersion _first;
    }
}
