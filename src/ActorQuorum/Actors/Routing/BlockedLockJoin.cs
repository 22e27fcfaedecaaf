using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;

namespace ActorQuorum.Actors.Routing;

/// <summary>
/// Recognizes a request to join the queue of an exclusive lock that is taken. <see cref="CommandBatcher"/> lets such a request wait for the
/// next batch, because only a later command, such as the holder's release, can give the lock to its caller.
/// </summary>
/// <remarks>
/// Under contention, the former holder joins the queue again just before the next holder releases the lock. If the join started a batch of
/// its own, the release would wait for that batch, and each handover would take the time of two commits.
/// </remarks>
internal static class BlockedLockJoin
{
    /// <summary>Whether a command is a join that <see cref="LockWaiter.Join"/> has marked as patient, and another waiter exists.</summary>
    public static bool Matches(ReadOnlyMemory<byte> command, KeyValueView view)
    {
        if (command.Span is not [_, (byte)CommandKind.Txn, ..] || !Command.TryDecode(command, out _, out var request)) return false;
        var operations = new TxnBody(request).Success.GetEnumerator();
        if (!operations.MoveNext() || operations.Current is not { Kind: TxnOperationKind.Put } first) return false;
        if (!operations.MoveNext() || operations.Current is not { Kind: TxnOperationKind.Range } second) return false;
        if (RangeFields.Read(second.Request, out var range) is not null || !range.IsSerializable || !range.KeysOnly) return false;
        if (PutFields.Read(first.Request, out var put) is not null || !LockWaiterKey.HasLeaseSuffix(put.Key.Span, put.Lease)) return false;

        // Only the memtable is read, so that this never waits for the disk. The keys of a contended lock are recent, so they are there.
        var name = UnsafeByteOperations.UnsafeWrap(put.Key[..Math.Max(0, put.Key.Span.LastIndexOf((byte)'/'))]);
        using var keys = view.ScanMemtable(LockQueueScanner.GetKeys(name));
        return keys.MoveNext() && LockWaiterKey.Matches(name, keys.Current.Key, keys.Current.Newest.Lease);
    }
}
