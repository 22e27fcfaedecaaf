using ActorQuorum.KeyValues.Index;
using ActorQuorum.KeyValues.Requests;
using ActorQuorum.KeyValues.Transactions;

namespace ActorQuorum.KeyValues;

/// <summary>Estimates whether a query visits many keys or copies a lot of data. The scan stops at the first limit it reaches.</summary>
internal ref struct QueryCost(KeyIndexRoot index, long revision)
{
    private const int MaxCheapKeys = 256;
    public const int MaxCheapBytes = 256 << 10;

    private int _keys;
    private long _bytes;

    /// <summary>An invalid query is cheap, because it is refused at once.</summary>
    public bool IsExpensive(CommandKind kind, ReadOnlyMemory<byte> request) => kind switch
    {
        CommandKind.Range => RangeFields.Read(request, out var range) is null && !IsPlainGet(range) && !TryAdd(range),
        CommandKind.Txn => TxnFields.Read(request, out var txn) is null && !TryAdd(txn),
        CommandKind.HashKV or CommandKind.Leases or CommandKind.LeaseKeys => true,
        _ => false,
    };

    // The most common query needs no estimate, because the request limit also limits the size of a value.
    private static bool IsPlainGet(in RangeFields range) => range.Interval.IsSingle && range.Revision <= 0;

    // Each TryAdd method adds to the totals, and returns false once the query is known to be expensive.
    private bool TryAdd(TxnFields txn)
    {
        foreach (ref readonly var compare in txn.Compares)
            if (!TryAdd(compare.Interval, limit: 0, readsValues: true))
                return false;
        return TryAdd(txn.Success) && TryAdd(txn.Failure);
    }

    private bool TryAdd(ReadOnlySpan<TxnOperation> operations)
    {
        foreach (ref readonly var operation in operations)
        {
            var isWithinLimits = operation.Kind switch
            {
                TxnOperationKind.Txn => TryAdd(operation.Inner),
                TxnOperationKind.Range => RangeFields.Read(operation.Request, out var range) is not null || TryAdd(range),
                _ => true,
            };
            if (!isWithinLimits) return false;
        }

        return true;
    }

    private bool TryAdd(in RangeFields range)
    {
        // A read of an old revision also visits deleted keys and newer versions, which the index does not count.
        if (range.Revision > 0 && range.Revision < revision) return false;
        if (range.CountOnly && range.IsInKeyOrder) return true;
        var readsValues = !range.KeysOnly || range.SortTarget == SortTarget.Value;
        return TryAdd(range.Interval, range.IsInKeyOrder ? range.Limit : 0, readsValues);
    }

    private bool TryAdd(KeyInterval interval, long limit, bool readsValues)
    {
        var visited = 0;
        foreach (var slot in index.Scan(interval))
        {
            _bytes += slot.Key.Length + (readsValues ? slot.Newest.Value.Length : 0);
            if (++_keys > MaxCheapKeys || _bytes > MaxCheapBytes) return false;
            if (++visited == limit) break;
        }

        return true;
    }
}
