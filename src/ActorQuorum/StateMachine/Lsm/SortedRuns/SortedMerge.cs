using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// A stable k-way merge of a few sorted sequences, used to read the layers of the LSM tree as one. Equal items are returned in the order of
/// their sequences.
/// </summary>
internal sealed class SortedMerge<T> : IDisposable
{
    private readonly IEnumerator<T>[] _cursors;
    private readonly Comparison<T> _compare;

    /// <summary>
    /// The next item of each sequence, kept sorted by insertion. While one sequence stays in front, an item costs only one comparison.
    /// </summary>
    private readonly (T Item, int Source)[] _next;

    private int _first;
    private bool _hasStarted;

    public SortedMerge(IEnumerable<IEnumerable<T>> sequences, Comparison<T> compare)
    {
        _cursors = [.. sequences.Select(sequence => sequence.GetEnumerator())];
        _compare = compare;
        _next = new (T, int)[_cursors.Length];
        _first = _cursors.Length;
    }

    public T Current => _next[_first].Item;

    /// <summary>The number of the sequence that <see cref="Current"/> comes from.</summary>
    public int Source => _next[_first].Source;

    public bool MoveNext()
    {
        if (!_hasStarted)
        {
            _hasStarted = true;
            for (var source = 0; source < _cursors.Length; source++) InsertNext(source);
        }
        else if (_first < _next.Length)
        {
            var source = Source;
            _next[_first] = default;
            _first++;
            InsertNext(source);
        }

        return _first < _next.Length;
    }

    public void Dispose()
    {
        foreach (var cursor in _cursors) cursor.Dispose();
    }

    private void InsertNext(int source)
    {
        if (!_cursors[source].MoveNext()) return;
        var item = _cursors[source].Current;
        _first--;
        var at = _first;
        for (; at + 1 < _next.Length; at++)
        {
            var order = _compare(item, _next[at + 1].Item);
            if (order < 0 || (order == 0 && source < _next[at + 1].Source)) break;
            _next[at] = _next[at + 1];
        }

        _next[at] = (item, source);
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
