using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.BackgroundTasks.Admission;

/// <summary>The classes of commands that <see cref="WriteAdmission"/> throttles separately when index maintenance falls behind.</summary>
internal enum WriteClass
{
    /// <summary>A command that adds nothing to the index, such as a compaction. It is never throttled.</summary>
    Free,

    Write,

    /// <summary>A command typical of locks and elections: a lease grant, or a put of one small key on a lease that has few keys.</summary>
    Lock,

    Delete,
}

/// <summary>The estimated cost of a delete to the key index.</summary>
/// <param name="Bytes">The approximate size of the command's tombstones.</param>
/// <param name="IsOneKey">Whether the command deletes a single key, which never becomes a range tombstone, however long the key is.</param>
internal readonly record struct DeleteCost(long Bytes, bool IsOneKey = false);

/// <summary>
/// Classifies commands for the leader's write throttling, and estimates how many bytes of tombstones a delete adds to the key index.
/// </summary>
internal static class WriteClassifier
{
    private const int MaxLockBytes = 2 << 10;
    private const int MaxLockKeys = 1024;

    /// <summary>
    /// A command that deletes journal events identifies each key in a few bytes, and the key's tombstone is about this many times larger.
    /// </summary>
    private const int TombstoneFactor = 20;

    /// <summary>An SSTable stores a tombstone's key twice: once ordered by key, and once by revision.</summary>
    private const int TombstoneCopies = 2;

    public static WriteClass Classify(CommandKind kind, ReadOnlyMemory<byte> request, LeaseTable leases)
    {
        if (kind == CommandKind.LeaseGrant || (request.Length <= MaxLockBytes && IsLock(kind, request, leases))) return WriteClass.Lock;
        if (RequestCost.NeedsSpace(kind, request)) return WriteClass.Write;
        var deletes = kind is CommandKind.DeleteRange or CommandKind.Txn or CommandKind.LeaseRevoke or CommandKind.DeleteEvents
            or CommandKind.TrimEvents or CommandKind.ChangeJournal;
        return deletes ? WriteClass.Delete : WriteClass.Free;
    }

    /// <summary>
    /// Estimates the cost of a delete without reading from disk. If the size of a range is not cached, the range is assumed to contain all
    /// keys.
    /// </summary>
    public static DeleteCost EstimateDelete(CommandKind kind, ReadOnlyMemory<byte> request, IKeyReader index)
    {
        // The Read and Parse methods return an error, so null means that the request is well formed.
        if (kind == CommandKind.LeaseRevoke && LeaseFields.Read(request, out var fields) is null)
            return new(EstimateTombstoneBytes(index.Leases.Find(fields.Id)?.KeyCount ?? 0, index));
        if (kind != CommandKind.DeleteRange || DeleteRangeFields.Read(request, out var delete) is not null)
            return new((long)TombstoneFactor * request.Length);
        if (delete.Interval.IsSingle) return new(KeySizes.MeasureTombstone([]) + ((TombstoneCopies + 1) * request.Length), IsOneKey: true);
        var count = DiskReads.TryReadFromCache(delete.Interval, keys => Tuple.Create(index.Count(keys)));
        return new(EstimateTombstoneBytes(count?.Item1 ?? index.Live, index));
    }

    /// <summary>Estimates the tombstone bytes for deleting <paramref name="count"/> keys of average size.</summary>
    public static long EstimateTombstoneBytes(long count, IKeyReader index) =>
        count * TombstoneCopies * (index.Sizes.LatestBytes / Math.Max(1, index.Live));

    /// <summary>
    /// Returns whether the command is a put on a lease with few keys, or a transaction without nesting whose only put is of that kind.
    /// </summary>
    private static bool IsLock(CommandKind kind, ReadOnlyMemory<byte> request, LeaseTable leases)
    {
        if (kind == CommandKind.Put)
            return PutFields.Read(request, out var put) is null && leases.Find(put.Lease)?.KeyCount < MaxLockKeys;
        if (kind != CommandKind.Txn || TxnFields.Parse(request, out var txn) is not null) return false;
        var puts = 0;
        foreach (var isSuccess in (ReadOnlySpan<bool>)[true, false])
        {
            foreach (var operation in txn.Body.Branch(isSuccess))
            {
                if (operation.Kind == TxnOperationKind.Txn) return false;
                if (operation.Kind != TxnOperationKind.Put) continue;
                if (!IsLock(CommandKind.Put, operation.Request, leases)) return false;
                puts++;
            }
        }

        return puts == 1;
    }
}
