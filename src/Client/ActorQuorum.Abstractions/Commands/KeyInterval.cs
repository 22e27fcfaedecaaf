namespace ActorQuorum.Commands;

/// <summary>The keys of a request, as etcd defines them with <c>key</c> and <c>range_end</c>. Keys are compared byte by byte.</summary>
/// <param name="Start">The first key.</param>
/// <param name="RangeEnd">The exclusive end. An empty value selects a single key, and a zero byte means no upper bound.</param>
internal record struct KeyInterval(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> RangeEnd) : IComparable<KeyInterval>
{
    public readonly bool IsSingle => RangeEnd.IsEmpty;

    /// <summary>Whether the interval has no upper limit.</summary>
    public readonly bool IsOpen => RangeEnd.Length == 1 && RangeEnd.Span[0] == 0;

    /// <summary>Whether the interval contains exactly the keys that begin with <see cref="Start"/>.</summary>
    public readonly bool IsPrefix
    {
        get
        {
            // The end of a prefix range is the prefix with its last byte incremented, after any trailing 0xff bytes are removed.
            var start = Start.Span;
            var end = RangeEnd.Span;
            var last = end.Length - 1;
            return last >= 0 && last < start.Length && end[last] == start[last] + 1 && end[..last].SequenceEqual(start[..last])
                && !start[(last + 1)..].ContainsAnyExcept((byte)0xff);
        }
    }

    public readonly bool Contains(ReadOnlySpan<byte> key) =>
        IsSingle ? key.SequenceEqual(Start.Span) : key.SequenceCompareTo(Start.Span) >= 0 && !IsBeyond(key);

    /// <summary>
    /// Whether <paramref name="key"/> lies past the end of the interval. Do not call this method if <see cref="IsSingle"/> is true.
    /// </summary>
    public readonly bool IsBeyond(ReadOnlySpan<byte> key) => !IsOpen && key.SequenceCompareTo(RangeEnd.Span) >= 0;

    /// <summary>Orders intervals by the bytes of their start, and then by those of their end.</summary>
    public readonly int CompareTo(KeyInterval other)
    {
        var order = Start.Span.SequenceCompareTo(other.Start.Span);
        return order != 0 ? order : RangeEnd.Span.SequenceCompareTo(other.RangeEnd.Span);
    }

    /// <summary>Compares the bytes, whereas the generated method would compare where they are stored.</summary>
    public readonly bool Equals(KeyInterval other) => CompareTo(other) == 0;

    public override readonly int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Start.Span);
        hash.AddBytes(RangeEnd.Span);
        return hash.ToHashCode();
    }
}
