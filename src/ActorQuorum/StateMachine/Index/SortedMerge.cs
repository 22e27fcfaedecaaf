using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

/// <summary>Merges a few sorted sequences. Equal items come in the order of their sequences.</summary>
internal sealed class SortedMerge<T>(IEnumerable<IEnumerable<T>> sequences, Comparison<T> compare) : IDisposable
{
    private readonly IEnumerator<T>[] _cursors = [.. sequences.Select(sequence => sequence.GetEnumerator())];

    /// <summary>The next item of each sequence, in order. While one sequence stays in front, an item costs one comparison.</summary>
    private (T Item, int Sequence)[]? _next;

    private int _first;

    public T Current => _next![_first].Item;

    /// <summary>The next item of the last sequence that has one equal to <see cref="Current"/>.</summary>
    public T LastEqual
    {
        get
        {
            var at = _first;
            while (at + 1 < _next!.Length && compare(_next[at + 1].Item, Current) == 0) at++;
            return _next[at].Item;
        }
    }

    public bool MoveNext()
    {
        if (_next is null)
        {
            _next = new (T, int)[_first = _cursors.Length];
            for (var i = 0; i < _cursors.Length; i++) Insert(i);
        }
        else if (_first < _next.Length)
        {
            Insert(_next[_first++].Sequence);
        }

        return _first < _next.Length;
    }

    public void Dispose()
    {
        foreach (var cursor in _cursors) cursor.Dispose();
    }

    private void Insert(int sequence)
    {
        if (!_cursors[sequence].MoveNext()) return;
        var (item, at) = (_cursors[sequence].Current, --_first);
        for (; at + 1 < _next!.Length; at++)
        {
            var order = compare(item, _next[at + 1].Item);
            if (order < 0 || (order == 0 && sequence < _next[at + 1].Sequence)) break;
            _next[at] = _next[at + 1];
        }

        _next[at] = (item, sequence);
    }
}

internal static class SortedMerge
{
    public static Comparison<KeyVersion> ByKey { get; } = static (left, right) => left.Key.AsSpan().SequenceCompareTo(right.Key);

    public static IEnumerable<T> Read<T>(IEnumerable<IEnumerable<T>> sequences, Comparison<T> compare)
    {
        using var merge = new SortedMerge<T>(sequences, compare);
        while (merge.MoveNext()) yield return merge.Current;
    }
}
