using ActorQuorum.Commands;
using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>
/// The immutable set of keys that a user can read or write, which <see cref="AccessRules"/> checks requests against. It is a sorted list of
/// intervals, in which adjacent and overlapping ones are merged.
/// </summary>
internal sealed class KeyRights
{
    private readonly List<Interval> _intervals = [];

    public KeyRights(IEnumerable<KeyInterval> intervals)
    {
        foreach (var next in intervals.Select(Interval.From).OrderBy(interval => interval.Start, ByteOrder.Instance))
        {
            if (_intervals.Count == 0 || !_intervals[^1].Touches(next.Start.Span)) _intervals.Add(next);
            else if (next.EndsAfter(_intervals[^1])) _intervals[^1] = _intervals[^1] with { End = next.End };
        }
    }

    /// <summary>
    /// Whether the rights cover every key in <paramref name="interval"/>. For an empty interval, only the start key is checked.
    /// </summary>
    public bool Covers(KeyInterval interval)
    {
        var requested = Interval.From(interval);
        return Find(requested.Start.Span) is { } found && !requested.EndsAfter(found);
    }

    /// <summary>
    /// Whether the rights cover every key of a sorted set, such as the keys of a lease. The set can be large, so it is searched once per
    /// interval instead of once per key.
    /// </summary>
    /// <param name="findNext">
    /// Returns the set's first key at or after its argument, or null if there is none. To save work, it may stop early at a key that has
    /// left the set, provided that the rights cover that key.
    /// </param>
    public bool Covers(Func<byte[], byte[]?> findNext)
    {
        for (var key = findNext([]); key is not null;)
        {
            if (Find(key) is not { } found) return false;
            key = found.End is { } end ? findNext(end.ToArray()) : null;
        }

        return true;
    }

    public bool CoversKey(byte[] key) => Find(key) is not null;

    private Interval? Find(ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, _intervals.Count - 1);
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            var interval = _intervals[middle];
            if (key.SequenceCompareTo(interval.Start.Span) < 0) high = middle - 1;
            else if (!interval.Contains(key)) low = middle + 1;
            else return interval;
        }

        return null;
    }

    /// <summary>
    /// A range of keys. <paramref name="Start"/> is inclusive. <paramref name="End"/> is exclusive, or null for no upper bound.
    /// </summary>
    private readonly record struct Interval(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte>? End)
    {
        public static Interval From(KeyInterval interval)
        {
            if (interval.IsOpen) return new(interval.Start, null);
            if (!interval.IsSingle) return new(interval.Start, interval.RangeEnd);

            // The key's immediate successor is the key followed by a zero byte.
            var end = new byte[interval.Start.Length + 1];
            interval.Start.CopyTo(end);
            return new(interval.Start, end);
        }

        /// <summary>Whether the interval contains a key that is known not to be below <see cref="Start"/>.</summary>
        public bool Contains(ReadOnlySpan<byte> key) => End is not { } end || key.SequenceCompareTo(end.Span) < 0;

        /// <summary>
        /// Like <see cref="Contains"/>, but also true for <see cref="End"/> itself, so that adjacent intervals are merged.
        /// </summary>
        public bool Touches(ReadOnlySpan<byte> key) => End is not { } end || key.SequenceCompareTo(end.Span) <= 0;

        public bool EndsAfter(Interval other) =>
            other.End is { } otherEnd && (End is not { } end || end.Span.SequenceCompareTo(otherEnd.Span) > 0);
    }
}
