using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// The keys that a txn branch may write, including both branches of every nested txn. A txn must not put a key twice, or both put and
/// delete a key. As in etcd, two conflicts go undetected: a nested delete that follows a nested put of the same key, and a put that
/// overlaps an open-ended delete (whose range_end is a zero byte).
/// </summary>
internal sealed class TxnWrites
{
    private readonly HashSet<ReadOnlyMemory<byte>> _puts = new(KeyEquality.Instance);
    private KeySpans _deletes = KeySpans.None;

    /// <summary>Whether two writes in a branch conflict.</summary>
    public static bool Overlap(ReadOnlySpan<TxnOperation> operations)
    {
        // Fast path: most branches have a single operation, which cannot conflict.
        var isTrivial = operations.Length == 0 || (operations.Length == 1 && operations[0].Nested is null);
        return !isTrivial && Collect(operations) is null;
    }

    private static TxnWrites? Collect(ReadOnlySpan<TxnOperation> operations)
    {
        var writes = new TxnWrites { _deletes = CollectDeletes(operations) };
        foreach (ref readonly var operation in operations)
        {
            if (operation.Nested is { } nested && !writes.TryAdd(nested))
            {
                return null;
            }
        }

        foreach (ref readonly var operation in operations)
        {
            if (operation.Kind != TxnOperationKind.Put)
            {
                continue;
            }

            PutFields.Read(operation.Request, out var put);
            if (writes._deletes.Contains(put.Key.Span) || !writes._puts.Add(put.Key))
            {
                return null;
            }
        }

        return writes;
    }

    private static KeySpans CollectDeletes(ReadOnlySpan<TxnOperation> operations)
    {
        List<KeyInterval>? deletes = null;
        foreach (ref readonly var operation in operations)
        {
            if (operation.Kind == TxnOperationKind.DeleteRange)
            {
                DeleteRangeFields.Read(operation.Request, out var delete);
                (deletes ??= []).Add(delete.Interval);
            }
        }

        return deletes is null ? KeySpans.None : KeySpans.Create(deletes);
    }

    // Only one of the two branches runs, so both may put the same key. Neither may put a key that is written elsewhere.
    private bool TryAdd(TxnFields nested)
    {
        if (Collect(nested.Success) is not { } success || Collect(nested.Failure) is not { } failure)
        {
            return false;
        }

        foreach (var key in success._puts)
        {
            if (_deletes.Contains(key.Span) || !_puts.Add(key))
            {
                return false;
            }
        }

        foreach (var key in failure._puts)
        {
            if (_deletes.Contains(key.Span) || (!_puts.Add(key) && !success._puts.Contains(key)))
            {
                return false;
            }
        }

        _deletes = _deletes.Union(success._deletes).Union(failure._deletes);
        return true;
    }

    private sealed class KeyEquality : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public static readonly KeyEquality Instance = new();

        public bool Equals(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) => left.Span.SequenceEqual(right.Span);

        public int GetHashCode(ReadOnlyMemory<byte> key)
        {
            var hash = default(HashCode);
            hash.AddBytes(key.Span);
            return hash.ToHashCode();
        }
    }
}
