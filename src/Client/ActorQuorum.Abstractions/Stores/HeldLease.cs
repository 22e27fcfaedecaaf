using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>
/// A lease that renews itself until it is disposed or lost, like a session in etcd's concurrency package. Get it from
/// <see cref="QuorumLeases.HoldAsync"/>, and attach your keys to it by passing <see cref="Id"/> to a put.
/// </summary>
/// <remarks>
/// The lease follows the same rules as the lease of a lock (docs/reference/locks.md). A lost lease is never renewed again, so dispose it
/// and hold a new one.
/// </remarks>
public sealed class HeldLease : IAsyncDisposable
{
    private readonly RenewedLease _lease;

    // The application gets a token of its own, so that its callbacks cannot delay the lease's timers or its disposal.
    private readonly CancellationTokenSource _lost = new();

    internal HeldLease(RenewedLease lease)
    {
        _lease = lease;
        lease.CancelWhenLost(_lost);
    }

    /// <summary>The ID of the lease.</summary>
    public long Id => _lease.Id;

    /// <summary>
    /// A token that is cancelled when the lease is lost or disposed. Unless this process is paused, the token is cancelled before the lease
    /// expires. If another client revokes the lease, the token is cancelled at the next keep-alive, which is sent within 2 seconds.
    /// </summary>
    public CancellationToken Lost
    {
        get
        {
            // Check the clock, because a process that was paused can get here before the lease's timer fires.
            if (!_lease.IsValid) _lease.SignalNow(_lost);
            return _lost.Token;
        }
    }

    /// <summary>
    /// Returns a condition for <c>StoreTransaction.When</c> that is true while a key is attached to this lease. It is false when the
    /// lease has expired or was revoked, and when the key was deleted or written without this lease.
    /// </summary>
    /// <param name="key">A key that you have written with this lease, such as the claim of a job.</param>
    /// <returns>The condition.</returns>
    public StoreCondition StillHolds(Bytes key) => new(StoreCondition.HasLease(ByteString.CopyFrom(key.Span), Id));

    /// <summary>
    /// Cancels <see cref="Lost"/> and revokes the lease, which deletes its keys. If the cluster does not respond within 2 seconds, or the
    /// lease was already lost, the lease is left to expire.
    /// </summary>
    /// <returns>A task that completes when the lease is revoked or left to expire.</returns>
    public ValueTask DisposeAsync() => _lease.DisposeAsync();
}
