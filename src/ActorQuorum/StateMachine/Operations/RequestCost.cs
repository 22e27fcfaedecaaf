using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// Estimates how many keys and bytes a transaction will visit, by scanning its ranges until a limit is exceeded. The store uses it to move
/// expensive writes off its thread (<see cref="IsExpensiveWrite"/>), and the receiving node uses it to reject excessive transactions before
/// they reach the log (<see cref="IsExcessive"/>). Estimates can differ between nodes, so they must never change the result of a committed
/// command.
/// </summary>
internal ref struct RequestCost(IKeyReader index, long currentRevision, long maxKeys, long maxBytes)
{
    // A write within these limits takes a few milliseconds.
    private const int MaxCheapWriteBytes = 4 << 20;
    private const int MaxCheapWriteKeys = 4096;

    // A transaction with more ranges is always expensive, because other writes can fill them after the estimate.
    private const int MaxCheapWriteRanges = 16;

    // A transaction may visit the whole store a few times, plus a fixed allowance that matters for small stores.
    private const int MaxPasses = 4;
    private const int AllowedKeys = 1_000_000;
    private const long AllowedBytes = 1L << 30;

    private long _keysLeft = maxKeys;
    private long _bytesLeft = maxBytes;
    private long _maxSkippedVersions;
    private long _putBytes;
    private long _largestPutBytes;
    private int _puts;
    private int _ranges;

    /// <summary>
    /// True for the thorough estimate of <see cref="IsExcessive"/>, which scans old revisions and may read the disk. False for the quick
    /// estimate of <see cref="IsExpensiveWrite"/>, which treats a transaction that needs an old revision or the disk as over the limit.
    /// </summary>
    private bool ScansHistory { get; init; }

    /// <summary>Whether a range at the newest revision is charged with the whole store, instead of being scanned.</summary>
    private bool AssumesWholeStore { get; init; }

    /// <summary>
    /// The memory limit for the keys that a write loads: as much as an in-memory store could hold. The configured quota alone is not a safe
    /// limit, because it can exceed the heap.
    /// </summary>
    private long MaxLoadedBytes { get; init; }

    /// <summary>Whether a command can grow the state. Other commands are accepted even when the store is out of space.</summary>
    public static bool NeedsSpace(ReadOnlyMemory<byte> command) =>
        !Command.TryDecode(command, out var kind, out var request) || NeedsSpace(kind, request);

    public static bool NeedsSpace(CommandKind kind, ReadOnlyMemory<byte> request) =>
        kind is CommandKind.Put or CommandKind.PutBatch or CommandKind.LeaseGrant or CommandKind.Process or CommandKind.Append
        || (kind == CommandKind.Txn && TxnFields.Parse(request, out var txn) is null && txn.MaxPuts > 0 && !txn.HasConflict());

    /// <summary>
    /// Whether a transaction is too slow for the store's thread. A read at any explicit revision counts as historical, because the
    /// transaction's own writes create a newer one.
    /// </summary>
    public static bool IsExpensiveWrite(TxnFields txn, IKeyReader index)
    {
        if (txn.IsAlwaysCheap) return false;
        var cost = new RequestCost(index, IKeyReader.Newest, MaxCheapWriteKeys, MaxCheapWriteBytes);
        return !cost.TryAdd(txn.Body) || cost._ranges > MaxCheapWriteRanges;
    }

    /// <summary>Whether a transaction must be rejected. This check is itself expensive.</summary>
    public static bool IsExcessive(TxnFields txn, IKeyReader index, long revision, long quotaBytes = long.MaxValue)
    {
        var maxKeys = AllowedKeys + (MaxPasses * (long)index.Live);
        var maxBytes = AllowedBytes + (MaxPasses * (index.Sizes.TotalBytes + index.Sizes.DiskBytes));
        var cost = new RequestCost(index, txn.IsReadOnly ? revision : IKeyReader.Newest, maxKeys, maxBytes)
        {
            ScansHistory = true, MaxLoadedBytes = Math.Min(quotaBytes, StorageOptions.DefaultQuotaBytes),
        };

        // Most transactions have so few ranges that they are within the limits even if each range is the whole store.
        var upperBound = cost with { AssumesWholeStore = true };
        return !upperBound.TryAdd(txn.Body) && !cost.TryAdd(txn.Body);
    }

    /// <summary>Whether the cost of a command depends on the content of the store.</summary>
    public static bool NeedsEstimate(ReadOnlyMemory<byte> command) =>
        Command.IsTxn(command) && Command.TryDecode(command, out _, out var request)
        && TxnFields.Parse(request, out var txn) is null && !txn.IsAlwaysCheap;

    // Each TryAdd method adds to the cost, and returns false once a limit is exceeded.
    private bool TryAdd(TxnBody txn)
    {
        var compares = txn.Compares.Count();

        // A comparison normally costs only the keys that it visits. Above etcd's usual operation limit, each costs one more key, so that
        // very many comparisons of empty ranges are not free.
        if (compares > TxnFields.OperationLimit) _keysLeft -= compares;
        foreach (var compare in txn.Compares)
            if (!TryAdd(compare.Interval, limit: 0, compare.ReadsValues))
                return false;
        return TryAdd(txn.Success) && TryAdd(txn.Failure);
    }

    private bool TryAdd(RepeatedMessages<TxnOperation> operations)
    {
        foreach (var operation in operations)
        {
            var isWithinLimits = operation.Kind switch
            {
                TxnOperationKind.Txn => TryAdd(operation.Nested),
                TxnOperationKind.Range => RangeFields.Read(operation.Request, out var range) is not null || TryAdd(range),
                TxnOperationKind.Put => PutFields.Read(operation.Request, out var put) is not null || TryAdd(put),
                TxnOperationKind.DeleteRange => DeleteRangeFields.Read(operation.Request, out var delete) is not null
                    || TryAdd(delete.Interval, limit: 0, delete.WantsPrevious),
                _ => true,
            };
            if (!isWithinLimits || --_keysLeft < 0) return false;
        }

        return true;
    }

    private bool TryAdd(in PutFields put)
    {
        _puts++;
        _putBytes += put.Value.Length;
        _largestPutBytes = Math.Max(_largestPutBytes, put.Value.Length);
        return !put.WantsPrevious || TryAdd(new(put.Key, default), limit: 0, readsValues: true);
    }

    private bool TryAdd(in RangeFields range)
    {
        var readsValues = !range.CountOnly && (!range.KeysOnly || range.SortTarget == SortTarget.Value);

        // In a transaction that writes (currentRevision is Newest), a sorted, filtered or historical range with a limit buffers up to
        // twice that many keys. Every member does so, even if it builds no response, so the keys must fit into memory.
        if (ScansHistory && currentRevision == IKeyReader.Newest && (!range.IsInKeyOrder || range.Revision > 0)
            && range.Limit > 0 && !FitsIntoMemory(range))
            return false;

        // The range may also visit the keys that the transaction has put before it.
        if (!range.Interval.IsSingle) _keysLeft -= _puts;
        if (readsValues) _bytesLeft -= range.Interval.IsSingle ? _largestPutBytes : _putBytes;

        // A read of an old revision also visits deleted keys and newer versions, and cannot stop early.
        if (range.Revision > 0 && range.Revision < currentRevision)
            return ScansHistory && TryAdd(range.Interval, limit: 0, readsValues, range.Revision);
        if (range.CountOnly && range.IsInKeyOrder) return true;
        return TryAdd(range.Interval, range.IsInKeyOrder ? range.Limit : 0, readsValues);
    }

    private bool TryAdd(KeyInterval interval, long limit, bool readsValues, long revision = IKeyReader.Newest)
    {
        if (!interval.IsSingle) _ranges++;

        // The quick estimate charges a single key without looking it up, because the lookup would cost as much as the operation itself.
        if (interval.IsSingle && !readsValues && !ScansHistory) return TryCharge(keys: 1, interval.Start.Length);
        if (!interval.IsSingle && revision == IKeyReader.Newest && AssumesWholeStore)
            return TryCharge(index.Live, index.Sizes.TotalBytes + index.Sizes.DiskBytes);

        try
        {
            // Counting is cheaper than scanning, so the quick estimate first checks whether the count alone exceeds the limit.
            var isCounted = !ScansHistory && !interval.IsSingle && (limit <= 0 || limit > _keysLeft);
            var count = isCounted ? index.Count(interval) : (int?)null;
            if (count > _keysLeft) return false;
            return count == 0 ? _bytesLeft >= 0 : TryScan(interval, count, limit, readsValues, revision);
        }
        catch (ValueUnavailableException) when (!ScansHistory)
        {
            return false;
        }
    }

    /// <summary>Whether the keys that a sorted range buffers, up to twice its limit, fit into <see cref="MaxLoadedBytes"/>.</summary>
    private readonly bool FitsIntoMemory(in RangeFields range)
    {
        var (count, sizeBytes) = (0L, 0L);
        using var scan = index.Scan(range.Interval, range.Revision > 0 ? range.Revision : IKeyReader.Newest);
        for (; count / 2 < range.Limit && scan.MoveNext(); count++)
            sizeBytes += index.MeasureLoaded(scan.Current);
        return count <= range.Limit || sizeBytes <= MaxLoadedBytes;
    }

    private bool TryCharge(long keys, long bytes)
    {
        _keysLeft -= keys;
        _bytesLeft -= bytes;
        return _keysLeft >= 0 && _bytesLeft >= 0;
    }

    private bool TryScan(KeyInterval interval, int? count, long limit, bool readsValues, long revision)
    {
        using var scan = count is { } known ? index.ScanCounted(interval, known) : index.Scan(interval, revision);
        for (var visited = 0L; (limit <= 0 || visited < limit) && scan.MoveNext(); visited++)
            if (!TryCharge(keys: 1, scan.Current.Key.Length + (readsValues ? scan.Current.ValueLength : 0))) return false;

        // Charge the old versions that the scans have skipped, except for the scan that skipped the most. A transaction with only one read
        // of a long history therefore never exceeds the limit for that reason.
        _keysLeft -= Math.Min(scan.SkippedVersions, _maxSkippedVersions);
        _maxSkippedVersions = Math.Max(scan.SkippedVersions, _maxSkippedVersions);
        return _keysLeft >= 0 && _bytesLeft >= 0;
    }
}
