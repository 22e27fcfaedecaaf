using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.Duties.Admission;

internal enum WriteClass
{
    /// <summary>A command that adds nothing to the index, such as a compaction.</summary>
    Free,

    Write,

    /// <summary>A new lease, or one small key of a lease that has few.</summary>
    Lock,

    Delete,
}

/// <param name="Bytes">About the size of a command's tombstones.</param>
/// <param name="IsOneKey">Whether it deletes a single key. That never becomes a removal, however long the key is.</param>
internal readonly record struct DeleteCost(long Bytes, bool IsOneKey = false);

/// <summary>Sorts commands into the classes that the leader paces separately, and estimates what a delete adds to the index.</summary>
internal static class WriteClasses
{
    private const int MaxLockBytes = 2 << 10;
    private const int MaxLockKeys = 1024;

    /// <summary>A delete of events names a key in a few bytes. Its tombstone takes about this many times as much.</summary>
    private const int TombstoneFactor = 20;

    /// <summary>An index file has the key of a tombstone twice: by key, and by revision.</summary>
    private const int TombstoneCopies = 2;

    public static WriteClass Classify(CommandKind kind, ReadOnlyMemory<byte> request, LeaseTable leases)
    {
        if (kind == CommandKind.LeaseGrant || (request.Length <= MaxLockBytes && IsLock(kind, request, leases))) return WriteClass.Lock;
        if (RequestCost.NeedsSpace(kind, request)) return WriteClass.Write;
        var deletes = kind is CommandKind.DeleteRange or CommandKind.Txn or CommandKind.LeaseRevoke or CommandKind.DeleteEvents
            or CommandKind.TrimEvents or CommandKind.ChangeJournal;
        return deletes ? WriteClass.Delete : WriteClass.Free;
    }

    /// <summary>Reads no file. If the size of a range is not cached, it assumes that the range has all keys.</summary>
    public static DeleteCost EstimateDelete(CommandKind kind, ReadOnlyMemory<byte> request, IKeyReader index)
    {
        if (kind == CommandKind.LeaseRevoke && LeaseFields.Read(request, out var fields) is null)
            return new(EstimateKeys(index.Leases.Find(fields.Id)?.KeyCount ?? 0, index));
        if (kind != CommandKind.DeleteRange || DeleteRangeFields.Read(request, out var delete) is not null)
            return new((long)TombstoneFactor * request.Length);
        if (delete.Interval.IsSingle) return new(KeySizes.MeasureTombstone([]) + ((TombstoneCopies + 1) * request.Length), IsOneKey: true);
        var count = DiskReads.TryWithout(delete.Interval, keys => Tuple.Create(index.Count(keys)));
        return new(EstimateKeys(count?.Item1 ?? index.Live, index));
    }

    public static long EstimateKeys(long count, IKeyReader index) =>
        count * TombstoneCopies * (index.Sizes.LatestBytes / Math.Max(1, index.Live));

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
