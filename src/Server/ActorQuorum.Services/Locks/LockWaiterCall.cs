using ActorQuorum.Locks;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Locks;

/// <summary>
/// The queueing logic that <see cref="LockService"/> and <see cref="ElectionService"/> share, for one call and with the calling user's
/// permissions. As in etcd, each waiter creates a key under the lock's name, attached to its lease, and the waiter with the oldest key
/// holds the lock.
/// </summary>
internal sealed class LockWaiterCall(QuorumStore store, ClientCall call, LockWaiterLimits limits, CancellationToken longCallsEnd)
{
    // The TTL of the lease that is granted if the request specifies none. As in etcd, that lease is never renewed.
    private static readonly TimeSpan s_defaultLease = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan s_leaveTimeout = TimeSpan.FromSeconds(5);

    // Whether this call granted the lease itself. The client then does not know the lease, so a retry cannot find the same key.
    private bool _hasGrantedLease;

    public QuorumStore Store => store;

    /// <inheritdoc cref="LockWaiterLimits.ReserveMemory"/>
    public MemoryReservation ReserveMemory() => limits.ReserveMemory();

    /// <summary>Returns the request's lease, or grants a new one if the request has none.</summary>
    public async Task<long> GetLeaseAsync(long lease, CancellationToken cancellationToken)
    {
        _hasGrantedLease = lease == 0;
        if (!_hasGrantedLease) return lease;
        return await SendAsync(() => store.Leases.GrantAsync(s_defaultLease, cancellationToken: cancellationToken), cancellationToken);
    }

    /// <summary>Adds the client to the queue of waiters. Joining again with the same lease reuses the existing key.</summary>
    public async Task<JoinedWaiter> JoinAsync(ByteString name, long lease, ByteString value, CancellationToken cancellationToken)
    {
        using var queue = new LockQueue(store);
        var key = LockWaiter.CreateKey(name, lease);
        return await SendAsync(
            () => queue.JoinAsync(name, key, lease, value, LockSharing.Exclusive, isPatient: false, cancellationToken), cancellationToken);
    }

    /// <summary>
    /// Waits until the client is first in the queue, and fails with <paramref name="expired"/> if its lease expires. A failed wait normally
    /// deletes the client's key. The key is kept if the node is stopping or draining and the client supplied the lease, because the client
    /// then retries on another member and should keep its position.
    /// </summary>
    /// <returns>The revision at which the client was found to be first.</returns>
    public async Task<long> WaitAsync(JoinedWaiter joined, Status expired, CancellationToken cancellationToken)
    {
        using var queue = new LockQueue(store) { Limiter = limits.Requests };
        try
        {
            if (joined.Position?.Admits(LockSharing.Exclusive) == true) return joined.Position.Revision;
            if (await RetryWhileBusyAsync(() => queue.WaitAsync(joined, cancellationToken), cancellationToken) is null)
                throw expired.ToException();

            // A lagging member learns of the release late, when the lease may have expired or the user may have lost the permission.
            // Unlike a .NET lock, this call does not renew the lease, so only a linearizable read can tell.
            var position = await RetryWhileBusyAsync(() => queue.ReadPositionAsync(joined.Waiter, cancellationToken), cancellationToken);
            return position?.Revision ?? throw expired.ToException();
        }
        catch when (_hasGrantedLease || !(longCallsEnd.IsCancellationRequested || call.IsCanceledByDrain))
        {
            await LeaveAsync(joined.Waiter);
            throw;
        }
    }

    /// <summary>Retries while the cluster is overloaded, because a caller that waits for a lock also waits for that.</summary>
    private static async Task<T> RetryWhileBusyAsync<T>(Func<Task<T>> request, CancellationToken cancellationToken)
    {
        for (Backoff? retries = null; ;)
        {
            try
            {
                return await request();
            }
            catch (QuorumException e) when (e.Error == QuorumError.Overloaded)
            {
                retries ??= Backoff.Patient();
                await Task.Delay(retries.Next(), Scheduler.Time, cancellationToken);
            }
        }
    }

    /// <summary>Sends a request when the node's waiters have few enough in flight.</summary>
    private async Task<T> SendAsync<T>(Func<Task<T>> request, CancellationToken cancellationToken)
    {
        using var permit = await limits.Requests.EnterAsync(bypass: default, cancellationToken);
        return await RetryWhileBusyAsync(request, cancellationToken);
    }

    /// <summary>Deletes the key even if the call was cancelled. If this fails, the key is deleted when the lease expires.</summary>
    private async Task LeaveAsync(LockWaiter waiter)
    {
        using var permit = await limits.Requests.EnterAsync(bypass: longCallsEnd, CancellationToken.None);
        using var timeout = new CancellationTokenSource(s_leaveTimeout);
        try
        {
            var leave = LockWaiter.Leave(waiter.Key, waiter.CreateRevision);
            await RetryWhileBusyAsync(() => store.CommitAsync(leave, timeout.Token), timeout.Token);
        }
        catch (Exception e) when (e is QuorumException or OperationCanceledException)
        {
            // The caller throws the original error.
        }
    }
}
