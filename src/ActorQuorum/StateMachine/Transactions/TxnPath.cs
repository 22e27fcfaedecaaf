using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Transactions;

/// <summary>
/// Evaluates the comparisons of an etcd transaction, and records which branches it and its nested txns take, for <see cref="TxnExecutor"/>
/// to execute. As in etcd, all branches are chosen before the first write, so the comparisons of a nested txn see the store as it was
/// before the outermost txn.
/// </summary>
internal sealed class TxnPath(RevisionGaps gaps)
{
    private readonly Queue<bool> _branches = new();
    private Rejection? _putRejection;
    private Rejection? _rangeRejection;
    private long _oldestRead = long.MaxValue;

    /// <summary>
    /// The oldest revision at which a range reads keys of Akka.Persistence journals, which have their own compaction revision.
    /// </summary>
    private long _oldestJournalRead = long.MaxValue;
    private bool _hasWrites;
    private bool _canFailMidway;

    /// <summary>The number of operations in the chosen branches. A nested txn counts as one, besides its own operations.</summary>
    public int Operations { get; private set; }

    /// <summary>Whether a range in the chosen branches reads a compacted revision.</summary>
    public bool ReadsBelow(CompactionWatermark compacted) => _oldestRead < compacted.All || _oldestJournalRead < compacted.Highest;

    /// <summary>
    /// Whether the txn can fail after its first write, and so may need a rollback. That happens if the response grows too large, if a put
    /// sets <c>ignore_value</c> or <c>ignore_lease</c> for a key that the txn has deleted, or if needed data cannot be read.
    /// </summary>
    public bool MayFail => _hasWrites && _canFailMidway;

    /// <summary>
    /// Evaluates the comparisons, and checks the operations that depend on the state. Returns null if the path can be executed.
    /// </summary>
    public static Rejection? Choose(TxnFields txn, IKeyReader index, long revision, CompactionWatermark compacted, RevisionGaps gaps,
        out TxnPath path)
    {
        path = new TxnPath(gaps);
        path.Choose(txn.Body, index, revision, compacted);

        // As in etcd, put errors take precedence over range errors.
        return path._putRejection ?? path._rangeRejection;
    }

    /// <summary>Advances to the next txn in execution order, and returns whether its comparisons succeeded.</summary>
    public bool Next() => _branches.Dequeue();

    private void Choose(TxnBody txn, IKeyReader index, long revision, CompactionWatermark compacted)
    {
        var isSuccess = AllHold(txn.Compares, index);
        _branches.Enqueue(isSuccess);
        foreach (var operation in txn.Branch(isSuccess))
        {
            OperationTraits traits = default;
            if (operation.Kind != TxnOperationKind.Txn) operation.ReadTraits(out traits);
            switch (operation.Kind)
            {
                case TxnOperationKind.Txn:
                    Choose(operation.Nested, index, revision, compacted);
                    break;
                case TxnOperationKind.Put when traits.DependsOnState:
                    _putRejection ??= CheckPut(operation, index);
                    break;
                case TxnOperationKind.Range when traits.DependsOnState:
                    _rangeRejection ??= CheckRange(operation, revision, compacted);
                    break;
                default:
                    break;
            }

            _hasWrites |= operation.Kind is TxnOperationKind.Put or TxnOperationKind.DeleteRange;

            // Reading an SSTable can fail. That leaves a partial write if an earlier operation has run, or if this operation covers several
            // keys. The next line covers the other cases listed in MayFail.
            _canFailMidway |= Operations > 0 || !traits.IsOnOneKey;
            _canFailMidway |= traits.ReturnsKeys || (operation.Kind == TxnOperationKind.Put && traits.DependsOnState);
            Operations++;
        }
    }

    private static Rejection? CheckPut(in TxnOperation operation, IKeyReader index)
    {
        PutFields.Read(operation.Request, out var put);
        return put.NeedsPrevious && index.FindLive(put.Key.Span) is null ? Rejection.NoSuchKey
            : put.Lease != 0 && index.Leases.Find(put.Lease) is null ? Rejection.NoSuchLease
            : null;
    }

    private Rejection? CheckRange(in TxnOperation operation, long revision, CompactionWatermark compacted)
    {
        RangeFields.Read(operation.Request, out var range);
        if (range.Revision > 0) RecordOldRead(range);
        return range.Revision > revision ? Rejection.FutureRevision

            // As in etcd, a negative revision is not treated as "newest" in this check, unlike in a standalone range.
            : range.Revision < compacted.For(range.Interval) || gaps.Contains(range.Revision) ? Rejection.Compacted
            : null;
    }

    private void RecordOldRead(in RangeFields range)
    {
        _oldestRead = Math.Min(_oldestRead, range.Revision);
        if (CompactionWatermark.IsJournal(range.Interval.Start.Span) || range.Interval.Contains(PersistenceKeys.JournalRoot))
            _oldestJournalRead = Math.Min(_oldestJournalRead, range.Revision);
    }

    private static bool AllHold(RepeatedMessages<CompareFields> compares, IKeyReader index)
    {
        foreach (var compare in compares)
        {
            if (!compare.Holds(index))
            {
                return false;
            }
        }

        return true;
    }
}
