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
            // etcd 3.7 omits the leases from this keys-only read, even that of the waiter's own key. The keys of other waiters would then
            // look like data and not block this waiter, so the position needs a read of its own.
            var queue = response.Responses[1].ResponseRange;
            var position = queue.Kvs is [_] or [{ Lease: not 0 }, ..] ? QueuePosition.Read(name, sharing, queue, revision) : null;
            return new(new(name, key, revision) { Sharing = sharing }, false, revision, position);
        }

        var existing = response.Responses[0].ResponseRange.Kvs[0];
        return new(new(name, key, existing.CreateRevision) { Sharing = sharing }, existing.Value != value, revision, null);
    }
}
