using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>The earlier waiters that block a waiter, as read at one revision. See <see cref="LockQueue"/>.</summary>
/// <param name="Revision">The revision at which the queue was read.</param>
/// <param name="Blockers">
/// The keys of all blocking waiters if <paramref name="IsComplete"/> is true. Otherwise one key, after whose deletion the waiter reads its
/// position again.
/// </param>
/// <param name="IsComplete">Whether the waiter knows all its blockers, so that their deletions alone can admit it.</param>
internal sealed record QueuePosition(long Revision, IReadOnlyList<ByteString> Blockers, bool IsComplete)
{
    /// <summary>The most keys that a waiter reads at once: its own, and the ones before it.</summary>
    public const int MaxKeys = 100;

    /// <summary>
    /// A waiter for an exclusive lock watches the whole queue only if at most this many leases are ahead of it. A process has one lease, so
    /// this limits how many processes are notified of each release, however many are waiting.
    /// </summary>
    public const int MaxLeasesAhead = 8;

    public bool Admits(LockSharing sharing) => IsComplete && sharing.CountFreeSlots(Blockers) > 0;

    /// <summary>Parses a response to <see cref="LockWaiter.QueryPosition"/> that starts with the waiter's own key.</summary>
    /// <returns>Null if the response has too few of the earlier keys, so that the queue must be scanned.</returns>
    public static QueuePosition? Read(ByteString name, LockSharing sharing, RangeResponse response, long revision)
    {
        if (response.Kvs.Count == 1) return new(revision, [], IsComplete: true);
        var hasAllKeys = response.Kvs.Count < MaxKeys;
        List<KeyValue> ahead = [.. response.Kvs.Skip(1).Where(key => LockWaiterKey.Matches(name, key))];
        if (sharing == LockSharing.Exclusive && ahead.Count > 0)
        {
            // A watch on the whole queue would also deliver every change of the application data that shares its prefix.
            var hasDataKeys = ahead.Count < response.Kvs.Count - 1;
            if (hasDataKeys) return Behind(ahead[0], revision);
            if (ahead.DistinctBy(key => key.Lease).ElementAtOrDefault(MaxLeasesAhead) is { } distant) return Behind(distant, revision);
            if (!hasAllKeys) return Behind(ahead[ahead.Count / 2], revision);
        }

        return hasAllKeys ? new(revision, [.. ahead.Select(key => key.Key).Where(sharing.IsBlockedBy)], IsComplete: true) : null;
    }

    /// <summary>Creates the position of a waiter that cannot be admitted while <paramref name="blocker"/> exists.</summary>
    public static QueuePosition Behind(KeyValue blocker, long revision) => new(revision, [blocker.Key], IsComplete: false);
}
