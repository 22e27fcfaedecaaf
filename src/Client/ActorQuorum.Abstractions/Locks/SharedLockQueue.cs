using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// The sharing mode of a lock request: exclusive, reader, or semaphore with a number of slots. Only earlier waiters can block a request, so
/// waiting is fair.
/// </summary>
/// <param name="MaxHolders">The maximum number of concurrent holders that the waiter allows, including itself.</param>
/// <param name="IsReader">Whether the waiter is a reader, which other readers do not block.</param>
internal sealed record LockSharing(int MaxHolders, bool IsReader)
{
    public static LockSharing Exclusive { get; } = new(MaxHolders: 1, IsReader: false);

    public static LockSharing AmongReaders { get; } = new(MaxHolders: 1, IsReader: true);

    /// <summary>Whether the earlier waiter with this key counts against the limit.</summary>
    public bool IsBlockedBy(ByteString key) => !IsReader || !LockWaiterKey.IsReader(key.Span);

    /// <summary>
    /// Returns the number of free slots, given the keys of the blocking waiters. The lowest limit among them applies, so that no holder
    /// ever shares the lock with more holders than it allowed.
    /// </summary>
    public int CountFreeSlots(IReadOnlyCollection<ByteString> blockers) => blockers.Count >= MaxHolders
        ? MaxHolders - blockers.Count
        : blockers.Select(key => LockWaiterKey.GetMaxHolders(key.Span)).Append(MaxHolders).Min() - blockers.Count;
}

/// <summary>
/// The lock queue for semaphores and read locks, which can have several holders. <see cref="LockAcquirer"/> uses it instead of
/// <see cref="LockQueue"/>.
/// </summary>
/// <remarks>
/// Watching one predecessor is not enough, because any earlier holder can free a slot. A waiter therefore lists all earlier waiters that
/// block it, and watches the queue until enough of them have left.
/// </remarks>
internal sealed class SharedLockQueue(QuorumStore store)
{
    private readonly LockQueueScanner _scanner = new(store);

    /// <summary>Whether a waiter holds the lock already, without waiting.</summary>
    public async Task<bool> IsAdmittedAsync(LockWaiter waiter, LockSharing sharing, CancellationToken cancellationToken)
    {
        var (blockers, _) = await ListBlockersAsync(waiter, sharing, cancellationToken).AnyContext();
        return blockers is not null && sharing.CountFreeSlots(blockers) > 0;
    }

    /// <summary>Waits until a waiter holds the lock. Returns false if its key was deleted.</summary>
    public async Task<bool> WaitAsync(LockWaiter waiter, LockSharing sharing, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (blockers, revision) = await ListBlockersAsync(waiter, sharing, cancellationToken).AnyContext();
            if (blockers is null) return false;
            if (sharing.CountFreeSlots(blockers) > 0) return true;
            try
            {
                var keys = LockQueueScanner.GetKeys(waiter.Name);
                await foreach (var changes in store.WatchAsync(keys, revision + 1, WatchKind.Lock, cancellationToken).AnyContext())
                {
                    foreach (var change in changes.Changes.Where(HasLeft))
                    {
                        if (change.Key.ToByteString() == waiter.Key) return false;
                        blockers.Remove(change.Key.ToByteString());
                    }

                    if (sharing.CountFreeSlots(blockers) > 0) return true;
                }
            }
            catch (CompactedException)
            {
                // The watch has missed changes, so list the waiters again.
            }
        }
    }

    private static bool HasLeft(StoreChange change) =>
        change.Entry is not { } entry || !LockWaiterKey.HasLeaseSuffix(change.Key.Span, entry.Lease);

    /// <summary>Lists the earlier waiters that block this one.</summary>
    /// <returns>Their keys (null if the waiter's own key was deleted), and the revision of the first page.</returns>
    private async Task<(HashSet<ByteString>? Keys, long Revision)> ListBlockersAsync(
        LockWaiter waiter, LockSharing sharing, CancellationToken cancellationToken)
    {
        HashSet<ByteString> blockers = [];
        var hasOwnKey = false;
        var revision = await _scanner.VisitAsync(
            waiter.Name, waiter.CreateRevision,
            other =>
            {
                if (other.Key == waiter.Key) hasOwnKey = true;
                else if (sharing.IsBlockedBy(other.Key)) blockers.Add(other.Key);
            },
            cancellationToken).AnyContext();
        return (hasOwnKey ? blockers : null, revision);
    }
}
