using System.Runtime.InteropServices;
using ActorQuorum.KeyValues.History;
using ActorQuorum.KeyValues.Index;
using ActorQuorum.Runtime;

namespace ActorQuorum.KeyValues.Requests;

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
        if (fields.HasRevisionBounds)
        {
            var request = fields;
            found.RemoveAll(slot => IsOutOfBounds(slot.Newest, request));
        }

        // As in etcd, a sort target without an order means ascending order.
        if (fields.SortTarget != SortTarget.Key || fields.SortOrder == SortOrder.Descending)
        {
            found.Sort(new SlotOrder(fields.SortTarget, fields.SortOrder == SortOrder.Descending));
        }

        var hasMore = fields.Limit > 0 && found.Count > fields.Limit;
        var selected = CollectionsMarshal.AsSpan(found)[..(hasMore ? (int)fields.Limit : found.Count)];
        return KeyValueAnswer.Range(selected, fields.KeysOnly, hasMore, count, sizeLimitBytes, memory);
    }

    private static int Collect(KeyIndexRoot root, in RangeFields fields, long revision, List<IndexSlot> found)
    {
        // As in etcd, the limit is applied before sorting if the request has neither a sort order nor revision bounds. One extra key is
        // collected to detect whether there are more.
        var isLimitedFirst = fields.Limit > 0 && fields.SortOrder == SortOrder.None && !fields.HasRevisionBounds;
        var maxCount = fields.CountOnly ? 0 : isLimitedFirst ? Math.Min(fields.Limit, int.MaxValue - 1) + 1 : int.MaxValue;
        if (fields.Interval.IsSingle)
        {
            var isFound = root.TryFind(fields.Interval.Start.Span, revision, out var slot);
            if (isFound && maxCount > 0)
            {
                found.Add(slot);
            }

            return isFound ? 1 : 0;
        }

        var count = 0;
        foreach (var slot in root.Scan(fields.Interval, revision))
        {
            count++;
            if (found.Count < maxCount)
            {
                found.Add(slot);
            }
        }

        return count;
    }

    private static bool IsOutOfBounds(KeyVersion version, in RangeFields fields) =>
        (fields.MaxModRevision != 0 && version.ModRevision > fields.MaxModRevision)
        || (fields.MinModRevision != 0 && version.ModRevision < fields.MinModRevision)
        || (fields.MaxCreateRevision != 0 && version.CreateRevision > fields.MaxCreateRevision)
        || (fields.MinCreateRevision != 0 && version.CreateRevision < fields.MinCreateRevision);

    // Ties are always broken by ascending key, so that every node returns the same order.
    private sealed class SlotOrder(SortTarget target, bool isDescending) : IComparer<IndexSlot>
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
