using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// A half-open range of keys, used inside the LSM tree. Unlike etcd's <see cref="KeyInterval"/>, it has no special encodings for a single
/// key or an open end.
/// </summary>
/// <param name="From">The inclusive start.</param>
/// <param name="To">The exclusive end, or null if the range is unbounded.</param>
internal readonly record struct KeyRange(byte[] From, byte[]? To)
{
    public static KeyRange All { get; } = new([], null);

    public bool IsEmpty => EndsBefore(From);

    public static KeyRange Of(KeyInterval interval)
    {
        var from = interval.Start.ToArray();
        if (interval.IsSingle) return new(from, After(from));
        return new(from, interval.IsOpen ? null : interval.RangeEnd.ToArray());
    }

    /// <summary>Returns the lowest key above a key.</summary>
    public static byte[] After(ReadOnlySpan<byte> key) => [.. key, 0];

    /// <summary>Returns the lowest key above all keys with a prefix, or null if there is none.</summary>
    public static byte[]? AfterPrefix(ReadOnlySpan<byte> prefix)
    {
        var end = prefix.TrimEnd(byte.MaxValue).ToArray();
        if (end.Length == 0) return null;
        end[^1]++;
        return end;
    }

    /// <summary>
    /// Returns the shortest key that is greater than <paramref name="lower"/> and not greater than <paramref name="higher"/>.
    /// </summary>
    public static ReadOnlySpan<byte> Separate(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> higher) =>
        higher[..(lower.CommonPrefixLength(higher) + 1)];

    public bool StartsAfter(ReadOnlySpan<byte> key) => key.SequenceCompareTo(From) < 0;

    public bool EndsBefore(ReadOnlySpan<byte> key) => To is not null && key.SequenceCompareTo(To) >= 0;

    public bool Contains(ReadOnlySpan<byte> key) => !StartsAfter(key) && !EndsBefore(key);

    public bool Overlaps(KeyRange other) => !Intersect(other).IsEmpty;

    public KeyRange Intersect(KeyRange other) => new(StartsAfter(other.From) ? From : other.From, EndsFirst(other) ? To : other.To);

    /// <summary>Returns the smallest range that contains both.</summary>
    public KeyRange Union(KeyRange other) => new(StartsAfter(other.From) ? other.From : From, EndsFirst(other) ? other.To : To);

    /// <summary>Returns the non-empty parts of this range before and after another range.</summary>
    public IEnumerable<KeyRange> Except(KeyRange other)
    {
        var before = Intersect(new([], other.From));
        if (!before.IsEmpty) yield return before;
        if (other.To is null) yield break;
        var after = Intersect(new(other.To, null));
        if (!after.IsEmpty) yield return after;
    }

    private bool EndsFirst(KeyRange other) => other.To is null || EndsBefore(other.To);
}

/// <summary>
/// A position in the order of versions (by key, then newest first), at which a merge or a repair splits a run. The given version, the key's
/// older versions and all higher keys come after it.
/// </summary>
internal readonly record struct CutPoint(byte[] Key, long Revision = IVersionLayer.Newest)
{
    public bool IsWithinKey => Revision != IVersionLayer.Newest;

    public bool IsAfter(ReadOnlySpan<byte> key, long revision)
    {
        var order = key.SequenceCompareTo(Key);
        return order < 0 || (order == 0 && revision > Revision);
    }
}
