using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>The result of adding a waiter to the queue of a lock or an election (see <see cref="LockQueue"/>).</summary>
/// <param name="Waiter">The waiter.</param>
/// <param name="HasOtherValue">Whether the waiter was already in the queue with a different value.</param>
/// <param name="Revision">The store's revision after the join.</param>
/// <param name="Position">The waiter's key and its predecessor's at that revision, or null if the waiter was already in the queue.</param>
internal sealed record JoinedWaiter(LockWaiter Waiter, bool HasOtherValue, long Revision, RangeResponse? Position)
{
    public bool IsFirst => Position is not null && Waiter.TryReadPosition(Position, out var predecessor) && predecessor is null;

    /// <summary>Reads the response to <see cref="LockWaiter.Join"/>.</summary>
    public static JoinedWaiter Read(ByteString name, ByteString key, ByteString value, TxnResponse response, long revision)
    {
        if (response.Succeeded) return new(new(name, key, revision), false, revision, response.Responses[1].ResponseRange);
        var existing = response.Responses[0].ResponseRange.Kvs[0];
        return new(new(name, key, existing.CreateRevision), existing.Value != value, revision, null);
    }
}
