using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>The result of adding a waiter to the queue of a lock or an election (see <see cref="LockQueue"/>).</summary>
/// <param name="Waiter">The waiter.</param>
/// <param name="HasOtherValue">Whether the waiter was already in the queue with a different value.</param>
/// <param name="Revision">The store's revision after the join.</param>
/// <param name="Position">The waiter's position, or null if it must still be read.</param>
internal sealed record JoinedWaiter(LockWaiter Waiter, bool HasOtherValue, long Revision, QueuePosition? Position)
{
    /// <summary>Reads the response to <see cref="LockWaiter.Join"/>.</summary>
    public static JoinedWaiter Read(
        ByteString name, ByteString key, ByteString value, LockSharing sharing, TxnResponse response, long revision)
    {
        if (response.Succeeded)
        {
            // The position needs a read of its own if the response has only a part of the queue. It also does on etcd 3.7, which omits
            // the leases from this keys-only read, so that the keys of other waiters would look like data and not block this waiter.
            var queue = response.Responses[1].ResponseRange;
            List<KeyValue> newestFirst = [.. queue.Kvs.OrderByDescending(other => other.CreateRevision)];
            var showsPosition = !queue.More && newestFirst is [_] or [{ Lease: not 0 }, ..];
            var position = showsPosition ? QueuePosition.Read(name, sharing, newestFirst, revision) : null;
            return new(new(name, key, revision) { Sharing = sharing }, false, revision, position);
        }

        var existing = response.Responses[0].ResponseRange.Kvs[0];
        return new(new(name, key, existing.CreateRevision) { Sharing = sharing }, existing.Value != value, revision, null);
    }
}
