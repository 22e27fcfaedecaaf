using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Server.Audit;

/// <summary>Recognizes the requests that can remove many keys or versions at once, for the audit log.</summary>
internal static class BulkRemoval
{
    /// <summary>
    /// Returns the audit event for a range delete or a compaction, or null for any other request. The <c>Read</c> methods return an error,
    /// so null from them means that the request is valid.
    /// </summary>
    public static AuditEvent? Find(CommandKind kind, ReadOnlyMemory<byte> request) => kind switch
    {
        CommandKind.DeleteRange when DeleteRangeFields.Read(request, out var delete) is null && !delete.Interval.IsSingle =>
            new("delete-range", LogText.Quote(delete.Interval)),
        CommandKind.Compact when CompactionFields.Read(request, out var compaction) is null =>
            new("compact", $"history before revision {compaction.Revision}"),
        _ => null,
    };

    /// <summary>
    /// Returns the audit event for the first range delete in either branch of a transaction, or null if there is none. A read-only or
    /// always-cheap transaction (such as a compare-and-swap) cannot contain one, and is not searched.
    /// </summary>
    public static AuditEvent? Find(TxnFields txn) => txn.IsAlwaysCheap || txn.IsReadOnly || Find(txn.Body) is not { } delete
        ? null
        : new("txn-delete-range", delete.Subject);

    private static AuditEvent? Find(TxnBody txn)
    {
        AuditEvent? found = null;
        foreach (var operation in txn.Success) found ??= Find(operation);
        foreach (var operation in txn.Failure) found ??= Find(operation);
        return found;
    }

    private static AuditEvent? Find(TxnOperation operation) => operation.Kind switch
    {
        TxnOperationKind.DeleteRange => Find(CommandKind.DeleteRange, operation.Request),
        TxnOperationKind.Txn => Find(operation.Nested),
        _ => null,
    };
}
