using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>Implements a try-lock with a zero timeout: it joins the lock queue only if a slot is free.</summary>
/// <remarks>
/// If every caller joined and then left on failure, the keys of the failed callers would block each other, and under contention nobody
/// would acquire a free lock. This class therefore counts the free slots first, and claims the last slot with a transaction that fails if
/// another waiter has joined since. That transaction scans the queue's range, so it is not used if the range has much application data.
/// All callers that have seen the free slot then join, and all but the first leave again.
/// </remarks>
internal sealed class NonBlockingLockJoin(QuorumStore store, LockQueue queue)
{
    private const int MaxAttempts = 8;
    private const int MaxScannedDataKeys = 256;

    private readonly LockQueueScanner _scanner = new(store);

    /// <summary>
    /// Joins the queue, or returns null if no slot is free. The caller must still check whether the new waiter holds the lock.
    /// </summary>
    public async Task<JoinedWaiter?> TryAsync(
        ByteString name, ByteString key, long lease, ByteString value, LockSharing sharing, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var (freeSlots, revision, hasMuchData) = await CountFreeSlotsAsync(name, sharing, cancellationToken).AnyContext();
            if (freeSlots <= 0) return null;
            if (freeSlots > 1 || sharing.IsReader || hasMuchData) break;

            // Several callers may have seen the last free slot, but only one of them may join.
            var request = LockWaiter.JoinIfNoneNewer(name, key, lease, value, revision);
            if (await queue.TryCommitAsync(request, cancellationToken).AnyContext() is not var (response, joinedAt)) break;
            if (response.Succeeded) return JoinedWaiter.Read(name, key, value, sharing, response, joinedAt);

            // The transaction failed because a newer key exists under the name. If the new keys are application data rather than
            // waiters, nobody has taken the slot, so join unconditionally.
            var newer = response.Responses[0].ResponseRange.Kvs.Where(other => other.CreateRevision > revision);
            if (!newer.Any(other => LockWaiterKey.Matches(name, other))) break;
            if (sharing == LockSharing.Exclusive) return null;
        }

        return await queue.JoinAsync(name, key, lease, value, sharing, isPatient: false, cancellationToken).AnyContext();
    }

    private async Task<(int Slots, long Revision, bool HasMuchData)> CountFreeSlotsAsync(
        ByteString name, LockSharing sharing, CancellationToken token)
    {
        if (sharing == LockSharing.Exclusive)
        {
            var (oldest, readAt) = await store.ReadKeysWithLeasesAsync(LockWaiter.First(name), token).AnyContext();
            if (oldest.Kvs.Count == 0) return (1, readAt, oldest.Count > MaxScannedDataKeys);
            if (LockWaiterKey.Matches(name, oldest.Kvs[0])) return (0, readAt, false);
        }

        var (blockers, revision, keyCount) = await _scanner.ListBlockersAsync(name, sharing, token).AnyContext();
        var slots = sharing.CountFreeSlots(blockers.ConvertAll(blocker => blocker.Key));
        return (slots, revision, keyCount - blockers.Count > MaxScannedDataKeys);
    }
}
