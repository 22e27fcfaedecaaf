using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Responses;

namespace ActorQuorum.StateMachine.Transactions;

/// <summary>The result of applying a write to the index: a rejection, or else the response and whether any key changed.</summary>
internal readonly record struct WriteOutcome(Rejection? Rejection, EncodedResponse Response = default, bool HasChanged = false);

/// <summary>
/// Applies puts, deletes and transactions to a key index. It captures everything else that they need from the store, such as the current
/// revision and the response limits, so that a write can also run on another thread.
/// </summary>
internal readonly record struct WriteContext(
    long Revision, CompactionWatermark Compacted, RevisionGaps Gaps, long ResponseLimitBytes, MemoryBudget? Memory)
{
    /// <summary>Applies a put, a delete or a txn. The request must be valid.</summary>
    /// <exception cref="ValueUnavailableException">
    /// Needed data is not cached or is corrupt. The index is unchanged, unless the command is a delete.
    /// </exception>
    public WriteOutcome Apply(IKeyIndex index, CommandKind kind, ReadOnlyMemory<byte> request)
    {
        if (kind == CommandKind.Put && PutFields.Read(request, out var put) is null) return Apply(index, put);
        if (kind == CommandKind.Txn && TxnFields.Parse(request, out var txn) is null) return Apply(index, txn);
        DeleteRangeFields.Read(request, out var delete);
        return KeyValueEdits.DeleteRange(index, delete, Revision + 1, ResponseLimitBytes, Memory, out var deleted) is { } response
            ? new(null, response, HasChanged: deleted > 0)
            : new(Rejection.ResponseTooLarge);
    }

    public WriteOutcome Apply(IKeyIndex index, in PutFields put, bool isFinal = false) =>
        put.Lease != 0 && index.Leases.Find(put.Lease) is null ? new(Rejection.NoSuchLease)
        : KeyValueEdits.Put(index, put, Revision + 1, Memory, isFinal) is { } response ? new(null, response, HasChanged: true)
        : new(Rejection.NoSuchKey);

    public WriteOutcome Apply(IKeyIndex index, TxnFields txn)
    {
        if (TxnPath.Choose(txn, index, Revision, Compacted, Gaps, out var path) is { } rejection) return new(rejection);

        // A txn that can fail after a write needs a frozen root to roll back to. Other txns edit the index in place.
        var before = path.MayFail ? index.Freeze() : null;
        using var executor = new TxnExecutor(index, Revision, ResponseLimitBytes, Memory);
        TxnResponseBuilder? response = null;
        try
        {
            response = executor.Execute(txn, path);
            return response is null ? new(executor.Rejection) : new(null, response.Encode(), executor.HasChanged);
        }
        finally
        {
            if (response is null && before is { } root) index.Revert(root);
        }
    }
}
