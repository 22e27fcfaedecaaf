using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// Detects whether a txn can put a key twice, or both put and delete a key, which etcd rejects. As in etcd, two conflicts go undetected: a
/// nested delete that follows a nested put of the same key, and a put that overlaps an open-ended delete (whose range_end is a zero byte).
/// </summary>
/// <remarks>
/// The keys of all puts are sorted, so each write covers a range of positions in that list. The search visits the writes and marks what
/// they cover. A put conflicts if its key is already marked. The marks are counted in a Fenwick tree, where marking a range and reading a
/// position both take logarithmic time.
/// </remarks>
internal sealed class TxnConflicts(ReadOnlyMemory<byte> request, int puts)
{
    /// <summary>The memory needed for each put: a <see cref="Slice"/> and a counter.</summary>
    public const int BytesPerPut = 3 * sizeof(int);

    private readonly Slice[] _keys = new Slice[puts];
    private int[] _marks = [];
    private int _keyCount;
    private bool _hasDeletes;

    /// <summary>Whether the txn has a conflict.</summary>
    /// <param name="txn">A txn that has passed all other checks.</param>
    /// <param name="puts">The number of puts in all its branches.</param>
    public static bool Exist(TxnBody txn, int puts)
    {
        var search = new TxnConflicts(txn.Message, puts);
        search.CollectKeys(txn.Success);
        search.CollectKeys(txn.Failure);
        search._keys.AsSpan().Sort(search.Compare);
        if (!search._hasDeletes && !search.HasEqualKeys()) return false;
        search._marks = new int[puts];
        return !search.TryMark(txn);
    }

    private void CollectKeys(RepeatedMessages<TxnOperation> branch)
    {
        foreach (var operation in branch)
        {
            switch (operation.Kind)
            {
                case TxnOperationKind.Put:
                    PutFields.Read(operation.Request, out var put);
                    request.Span.Overlaps(put.Key.Span, out var offset);
                    _keys[_keyCount++] = new(offset, put.Key.Length);
                    break;
                case TxnOperationKind.DeleteRange:
                    _hasDeletes = true;
                    break;
                case TxnOperationKind.Txn:
                    CollectKeys(operation.Nested.Success);
                    CollectKeys(operation.Nested.Failure);
                    break;
            }
        }
    }

    private bool HasEqualKeys()
    {
        for (var i = 1; i < _keys.Length; i++)
            if (Compare(_keys[i - 1], _keys[i]) == 0)
                return true;
        return false;
    }

    /// <summary>
    /// Marks the writes of both branches, and returns false on a conflict. The two branches cannot conflict with each other, so the first
    /// one's marks are removed while the second is visited, and restored afterwards. Visiting the smaller branch first limits how often a
    /// deeply nested write is unmarked to a logarithmic number.
    /// </summary>
    private bool TryMark(TxnBody txn)
    {
        var isSuccessSmaller = txn.Success.GetSizeBytes() < txn.Failure.GetSizeBytes();
        var smaller = txn.Branch(isSuccessSmaller);
        if (!TryMark(smaller)) return false;
        ChangeMarks(smaller, -1);
        if (!TryMark(txn.Branch(!isSuccessSmaller))) return false;
        ChangeMarks(smaller, +1);
        return true;
    }

    /// <summary>Visits the deletes, then the nested txns, and then the puts, as etcd does.</summary>
    private bool TryMark(RepeatedMessages<TxnOperation> branch)
    {
        foreach (var operation in branch)
            if (operation.Kind == TxnOperationKind.DeleteRange)
                ChangeMarks(FindCovered(operation), +1);

        foreach (var operation in branch)
            if (operation.Kind == TxnOperationKind.Txn && !TryMark(operation.Nested))
                return false;

        foreach (var operation in branch)
        {
            if (operation.Kind != TxnOperationKind.Put) continue;
            var covered = FindCovered(operation);
            if (CountMarks(covered.Start) > 0) return false;
            ChangeMarks(covered, +1);
        }

        return true;
    }

    private void ChangeMarks(RepeatedMessages<TxnOperation> branch, int change)
    {
        foreach (var operation in branch)
        {
            if (operation.Kind == TxnOperationKind.Txn)
            {
                ChangeMarks(operation.Nested.Success, change);
                ChangeMarks(operation.Nested.Failure, change);
            }
            else if (operation.Kind != TxnOperationKind.Range)
            {
                ChangeMarks(FindCovered(operation), change);
            }
        }
    }

    private void ChangeMarks(Slice positions, int change)
    {
        if (positions.Length <= 0) return;
        ChangeMarksFrom(positions.Start, change);
        ChangeMarksFrom(positions.Start + positions.Length, -change);
    }

    // This method and the next are the update and the prefix sum of a zero-based Fenwick tree.
    private void ChangeMarksFrom(int position, int change)
    {
        for (var i = position; i < _marks.Length; i |= i + 1) _marks[i] += change;
    }

    private int CountMarks(int position)
    {
        var count = 0;
        for (var i = position; i >= 0; i = (i & (i + 1)) - 1) count += _marks[i];
        return count;
    }

    /// <summary>Returns the positions that a put or a delete covers. Of equal keys, only the first position is used.</summary>
    private Slice FindCovered(in TxnOperation write)
    {
        if (write.Kind == TxnOperationKind.Put)
        {
            PutFields.Read(write.Request, out var put);
            return new(CountKeysBelow(put.Key.Span), 1);
        }

        DeleteRangeFields.Read(write.Request, out var delete);
        return FindCovered(delete.Interval);
    }

    private Slice FindCovered(KeyInterval keys)
    {
        var start = CountKeysBelow(keys.Start.Span);
        if (!keys.IsSingle) return new(start, CountKeysBelow(keys.RangeEnd.Span) - start);
        var isPut = start < _keys.Length && GetKey(_keys[start]).SequenceEqual(keys.Start.Span);
        return new(start, isPut ? 1 : 0);
    }

    private int CountKeysBelow(ReadOnlySpan<byte> key)
    {
        var low = 0;
        var high = _keys.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (GetKey(_keys[middle]).SequenceCompareTo(key) < 0) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private int Compare(Slice left, Slice right) => GetKey(left).SequenceCompareTo(GetKey(right));

    private ReadOnlySpan<byte> GetKey(Slice key) => request.Span.Slice(key.Start, key.Length);

    /// <summary>A part of the request, or of the sorted keys.</summary>
    private readonly record struct Slice(int Start, int Length);
}
