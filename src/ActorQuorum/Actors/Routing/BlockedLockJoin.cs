using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Platform;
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
    /// <summary>Whether a command has a <see cref="TxnRequest.AwaitedLock"/>, and that lock already has a waiter.</summary>
    public static bool Matches(ReadOnlyMemory<byte> command, KeyValueView view)
    {
        if (command.Span is not [_, (byte)CommandKind.Txn, ..] || !Command.TryDecode(command, out _, out var request)) return false;
        var awaitedLock = ReadAwaitedLock(request);
        if (awaitedLock.IsEmpty) return false;

        // Only the memtable is read, so that this never waits for the disk. The keys of a contended lock are recent, so they are there.
        var name = UnsafeByteOperations.UnsafeWrap(awaitedLock);
        using var keys = view.ScanMemtable(LockQueueScanner.GetKeys(name));
        return keys.MoveNext() && LockWaiterKey.Matches(name, keys.Current.Key, keys.Current.Lease);
    }

    private static ReadOnlyMemory<byte> ReadAwaitedLock(ReadOnlyMemory<byte> txn)
    {
        const uint Tag = (TxnRequest.AwaitedLockFieldNumber << 3) | (uint)WireType.Length;
        for (var reader = new WireReader(txn.Span); reader.Next(); reader.Skip())
            if (reader.Tag == Tag)
                return reader.Bytes(txn);
        return default;
    }
}
