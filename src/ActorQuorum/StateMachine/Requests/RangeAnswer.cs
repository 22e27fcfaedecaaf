using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine.Requests;

/// <summary>
/// Builds the responses to range requests. A plain read of the newest revision is encoded directly from the index. For historical,
/// sorted or filtered reads, the keys are collected first.
/// </summary>
internal static class RangeAnswer
{
    /// <summary>Returns the response, or null if it would be too large.</summary>
    public static EncodedAnswer? Encode(KeyIndexRoot root, in RangeFields fields, long revision, long sizeLimitBytes, MemoryBudget? memory)
    {
        if (revision != KeyIndexRoot.Newest || !fields.IsInKeyOrder)
        {
            return CollectAndEncode(root, fields, revision, sizeLimitBytes, memory);
        }

        if (fields.Interval.IsSingle && !fields.CountOnly)
        {
            var isFound = root.TryFind(fields.Interval.Start.Span, out var found);
            return isFound ? KeyValueAnswer.Range(found, fields.KeysOnly, memory) : default(EncodedAnswer);
        }

        var count = root.Count(fields.Interval);
        var selected = fields.CountOnly ? 0 : fields.Limit > 0 ? (int)Math.Min(fields.Limit, count) : count;
        return KeyValueAnswer.Range(root, fields, selected, count, sizeLimitBytes, memory);
    }

    private static EncodedAnswer? CollectAndEncode(
        KeyIndexRoot root, in RangeFields fields, long revision, long sizeLimitBytes, MemoryBudget? memory)
    {
        var found = new List<IndexSlot>();
        var count = Collect(root, fields, revision, found);

        // The list and the smaller arrays that it outgrew become garbage.
        memory?.RecordArrays(found.Capacity * Unsafe.SizeOf<IndexSlot>(), count: 2);
        var hasMore = fields.Limit > 0 && found.Count > fields.Limit;
        var selected = CollectionsMarshal.AsSpan(found)[..(hasMore ? (int)fields.Limit : found.Count)];
        return KeyValueAnswer.Range(selected, fields.KeysOnly, hasMore, count, sizeLimitBytes, memory);
    }

    /// <summary>Collects the requested keys in order. If more keys match than the limit allows, the list exceeds the limit.</summary>
    /// <returns>The number of keys in the interval.</returns>
    private static int Collect(KeyIndexRoot root, in RangeFields fields, long revision, List<IndexSlot> found)
    {
        // As in etcd, a sort target without an order means ascending order.
        Comparison<IndexSlot>? order = fields.SortTarget != SortTarget.Key || fields.SortOrder == SortOrder.Descending
            ? new SlotOrder(fields.SortTarget, fields.SortOrder == SortOrder.Descending).Compare
            : null;

        // As in etcd, the limit is applied before sorting if the request has neither a sort order nor revision bounds.
        var isLimitedFirst = order is null || (fields.SortOrder == SortOrder.None && !fields.HasRevisionBounds);
        var needed = fields.Limit is > 0 and < int.MaxValue ? (int)fields.Limit + 1 : int.MaxValue;
        var count = 0;
        foreach (var slot in root.Scan(fields.Interval, revision))
        {
            count++;
            if (fields.CountOnly || IsOutOfBounds(slot.Newest, fields) || (isLimitedFirst && found.Count == needed)) continue;
            found.Add(slot);
            if (found.Count / 2 < needed) continue;

            // Drop the keys that can no longer be in the answer, so that the list never exceeds twice the needed size.
            Sort(found, order!);
            found.RemoveRange(needed, found.Count - needed);
        }

        if (order is not null) Sort(found, order);
        return count;
    }

    private static void Sort(List<IndexSlot> found, Comparison<IndexSlot> order)
    {
        try
        {
            found.Sort(order);
        }
        catch (InvalidOperationException wrapper) when (wrapper.InnerException is ValueUnavailableException cause)
        {
            throw cause;
        }
    }

    private static bool IsOutOfBounds(KeyVersion version, in RangeFields fields) =>
        (fields.MaxModRevision != 0 && version.ModRevision > fields.MaxModRevision)
        || (fields.MinModRevision != 0 && version.ModRevision < fields.MinModRevision)
        || (fields.MaxCreateRevision != 0 && version.CreateRevision > fields.MaxCreateRevision)
        || (fields.MinCreateRevision != 0 && version.CreateRevision < fields.MinCreateRevision);

    // Ties are always broken by ascending key, so that every node returns the same order.
    private sealed class SlotOrder(SortTarget target, bool isDescending)
    {
        public int Compare(IndexSlot left, IndexSlot right)
        {
            var order = target switch
            {
                SortTarget.Version => left.Newest.Version.CompareTo(right.Newest.Version),
                SortTarget.Create => left.Newest.CreateRevision.CompareTo(right.Newest.CreateRevision),
                SortTarget.Mod => left.Newest.ModRevision.CompareTo(right.Newest.ModRevision),
                SortTarget.Value => left.Newest.Value.Span.SequenceCompareTo(right.Newest.Value.Span),
                _ => left.Key.AsSpan().SequenceCompareTo(right.Key),
            };
            return order == 0 ? left.Key.AsSpan().SequenceCompareTo(right.Key) : isDescending ? -order : order;
        }
    }
}
