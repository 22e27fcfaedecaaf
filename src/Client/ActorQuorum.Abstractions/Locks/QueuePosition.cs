using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>The earlier waiters that block a waiter, as read at one revision. See <see cref="LockQueue"/>.</summary>
/// <param name="Revision">The revision at which the queue was read.</param>
/// <param name="Blockers">
/// The keys of all blocking waiters if <paramref name="IsComplete"/> is true. Otherwise a few keys that together block the waiter, so
/// that it reads its position again when one of them is deleted.
/// </param>
/// <param name="IsComplete">Whether the waiter knows all its blockers, so that their deletions alone can admit it.</param>
internal sealed record QueuePosition(long Revision, IReadOnlyList<ByteString> Blockers, bool IsComplete)
{
    /// <summary>The most keys that the waiter for a lock reads at once: its own, and the ones before it.</summary>
    public const int MaxKeys = 100;

    /// <summary>
    /// A waiter for an exclusive lock watches the whole queue only if at most this many leases are ahead of it. A process has one lease, so
    /// this limits how many processes are notified of each release, however many are waiting.
    /// </summary>
    public const int MaxLeasesAhead = 8;

    /// <summary>
    /// The most slots of a semaphore whose distant waiters watch single keys, one for each slot, instead of the whole queue.
    /// </summary>
    public const int MaxWatchedSlots = 8;

    public bool Admits(LockSharing sharing) => IsComplete && sharing.CountFreeSlots(Blockers) > 0;

    /// <summary>Returns how many keys a waiter reads. A semaphore needs one more for each further slot, to prove that it is full.</summary>
    public static int GetMaxKeys(LockSharing sharing) => (int)Math.Min(MaxKeys - 1L + sharing.MaxHolders, LockQueueScanner.PageKeys);

    /// <summary>Finds a position from the waiter's own key and the keys before it, newest first.</summary>
    /// <returns>Null if there are too few of the earlier keys, so that the queue must be scanned.</returns>
    public static QueuePosition? Read(ByteString name, LockSharing sharing, IReadOnlyList<KeyValue> keys, long revision)
    {
        if (keys.Count == 1) return new(revision, [], IsComplete: true);
        var hasAllKeys = keys.Count < GetMaxKeys(sharing);
        List<KeyValue> ahead = [.. keys.Skip(1).Where(key => LockWaiterKey.Matches(name, key))];
        if (sharing == LockSharing.Exclusive && ahead.Count > 0)
        {
            // A watch on the whole queue would also deliver every change of the application data that shares its prefix.
            var hasDataKeys = ahead.Count < keys.Count - 1;
            if (hasDataKeys) return Behind(ahead[0], revision);
            if (ahead.DistinctBy(key => key.Lease).ElementAtOrDefault(MaxLeasesAhead) is { } distant) return Behind(distant, revision);
        }

        List<ByteString> blockers = [.. ahead.Select(key => key.Key).Where(sharing.IsBlockedBy)];
        if (hasAllKeys) return new(revision, blockers, IsComplete: true);

        // The waiter is blocked while as many blockers exist as there are slots. By the time that one from the middle leaves, the queue
        // ahead is usually short enough for one read.
        var slots = sharing.MaxHolders;
        if (slots > blockers.Count) return null;
        return new(revision, blockers.GetRange((blockers.Count - slots + 1) / 2, slots), IsComplete: false);
    }

    /// <summary>Creates the position of a waiter that cannot be admitted while <paramref name="blocker"/> exists.</summary>
    public static QueuePosition Behind(KeyValue blocker, long revision) => new(revision, [blocker.Key], IsComplete: false);
}
