using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>An immutable set of keys, stored as sorted, disjoint ranges.</summary>
internal sealed class KeySpans
{
    private readonly List<Span> _spans;

    private KeySpans(List<Span> spans) => _spans = spans;

    public static KeySpans None { get; } = new([]);

    /// <summary>
    /// Creates a set from intervals. An interval is ignored if its end is not greater than its start. Open-ended intervals are therefore
    /// ignored too, because their end is encoded as a zero byte.
    /// </summary>
    public static KeySpans Create(IEnumerable<KeyInterval> intervals)
    {
        var spans = new List<Span>();
        foreach (var interval in intervals)
        {
            var span = new Span(interval.Start, interval.IsSingle ? Successor(interval.Start) : interval.RangeEnd);
            if (Compare(span.Start, span.End) < 0)
            {
                spans.Add(span);
            }
        }

        spans.Sort((left, right) => Compare(left.Start, right.Start));
        return MergeOverlapping(spans);
    }

    public bool Contains(ReadOnlySpan<byte> key)
    {
        var low = 0;
        var high = _spans.Count - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (key.SequenceCompareTo(_spans[middle].Start.Span) < 0)
            {
                high = middle - 1;
            }
            else if (key.SequenceCompareTo(_spans[middle].End.Span) >= 0)
            {
                low = middle + 1;
            }
            else
            {
                return true;
            }
        }

        return false;
    }

    public KeySpans Union(KeySpans other)
    {
        if (_spans.Count == 0 || other._spans.Count == 0)
        {
            return _spans.Count == 0 ? other : this;
        }

        var merged = new List<Span>(_spans.Count + other._spans.Count);
        int left = 0, right = 0;
        while (left < _spans.Count && right < other._spans.Count)
        {
            merged.Add(Compare(_spans[left].Start, other._spans[right].Start) <= 0 ? _spans[left++] : other._spans[right++]);
        }

        merged.AddRange(_spans[left..]);
        merged.AddRange(other._spans[right..]);
        return MergeOverlapping(merged);
    }

    private static KeySpans MergeOverlapping(List<Span> ordered)
    {
        var last = -1;
        for (var i = 0; i < ordered.Count; i++)
        {
            var span = ordered[i];
            if (last < 0 || Compare(span.Start, ordered[last].End) > 0)
            {
                ordered[++last] = span;
            }
            else if (Compare(span.End, ordered[last].End) > 0)
            {
                ordered[last] = ordered[last] with { End = span.End };
            }
        }

        ordered.RemoveRange(last + 1, ordered.Count - last - 1);
        return new KeySpans(ordered);
    }

    private static ReadOnlyMemory<byte> Successor(ReadOnlyMemory<byte> key)
    {
        var successor = new byte[key.Length + 1];
        key.CopyTo(successor);
        return successor;
    }

    private static int Compare(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) => left.Span.SequenceCompareTo(right.Span);

    private readonly record struct Span(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End);
}
