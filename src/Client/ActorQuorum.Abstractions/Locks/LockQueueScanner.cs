using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// Reads all waiters of a lock or an election in pages. That is needed only when a short read does not suffice: for a reader behind
/// many readers, for a semaphore with about a thousand slots, or when unrelated keys, such as application data, share the prefix NAME/.
/// </summary>
internal sealed class LockQueueScanner(QuorumStore store)
{
    public const int PageKeys = 1000;

    private static readonly Pager s_pager = new(PageKeys, PageBytes: 1 << 20);

    /// <summary>
    /// Returns the key range that contains all waiters, from NAME/- to NAME/g. A waiter's key continues with its lease ID, which starts
    /// with a minus sign or a hexadecimal digit.
    /// </summary>
    public static KeyInterval GetKeys(ByteString name) => new(LockWaiter.Concat(name, "/-"u8), LockWaiter.Concat(name, "/g"u8));

    /// <summary>Finds the holder of a lock, or the leader of an election.</summary>
    /// <returns>The first waiter; the oldest unrelated key if there is no waiter; and the revision of the read.</returns>
    public async Task<(KeyValue? First, KeyValue? OtherKey, long Revision)> FindFirstAsync(
        ByteString name, CancellationToken cancellationToken)
    {
        while (true)
        {
            var request = LockWaiter.First(name);
            var (found, revision) = await store.RangeAsync(request, cancellationToken).AnyContext();
            if (found is { Kvs.Count: 0, Count: > 0 })
            {
                // The node has omitted the unrelated keys, and there is no waiter.
                request.LockName = ByteString.Empty;
                (found, revision) = await store.RangeAsync(request, cancellationToken).AnyContext();
            }

            var oldest = found.Kvs.FirstOrDefault();
            if (oldest is null || LockWaiterKey.Matches(name, oldest)) return (oldest, null, revision);
            var (waiters, _, _) = await ListBlockersAsync(name, LockSharing.Exclusive, cancellationToken).AnyContext();
            var first = waiters.MinBy(waiter => waiter.CreateRevision);
            if (first is null) return (null, oldest, revision);

            // The oldest waiter found joined after the first read. The pages of the scan are read at different revisions, so it may have
            // missed another new waiter that is older. Start over.
            if (first.CreateRevision > revision) continue;
            (found, revision) = await store.RangeAsync(new RangeRequest { Key = first.Key }, cancellationToken).AnyContext();
            if (found.Kvs is [var current] && current.CreateRevision == first.CreateRevision) return (current, null, revision);
        }
    }

    /// <summary>Finds a waiter's position by reading the whole queue. Returns null if the waiter's key was deleted.</summary>
    public async Task<QueuePosition?> ScanPositionAsync(LockWaiter waiter, CancellationToken cancellationToken)
    {
        var (blockers, revision, _) = await ListBlockersAsync(waiter.Name, waiter.Sharing, cancellationToken).AnyContext();
        blockers.RemoveAll(key => key.CreateRevision >= waiter.CreateRevision);
        if (waiter.Sharing == LockSharing.Exclusive && blockers.MaxBy(key => key.CreateRevision) is { } predecessor)
            return QueuePosition.Behind(predecessor, revision);

        // The pages were read at different revisions, so a blocker may be missing because it was deleted after the waiter's own key.
        var (own, _) = await store.ReadKeysWithLeasesAsync(new() { Key = waiter.Key }, cancellationToken).AnyContext();
        return waiter.IsFirstKeyOf(own) ? new(revision, [.. blockers.Select(key => key.Key)], IsComplete: true) : null;
    }

    /// <summary>
    /// Lists the waiters that would block a new one. The pages need not be read at one revision, because the set of waiters that had joined
    /// before the first page can only shrink.
    /// </summary>
    /// <returns>The waiters; the revision of the first page; and the number of all keys in the queue's range, including data.</returns>
    public async Task<(List<KeyValue> Blockers, long Revision, long KeyCount)> ListBlockersAsync(
        ByteString name, LockSharing sharing, CancellationToken cancellationToken)
    {
        var request = GetKeys(name).ToRequest(PageKeys);
        request.LockName = name;
        request.OmitsReaders = sharing.IsReader;
        List<KeyValue> blockers = [];
        (long Revision, long KeyCount)? firstPage = null;
        await foreach (var page in s_pager.ReadAsync(request, ReadAsync).AnyContext())
            blockers.AddRange(page.Kvs.Where(key => LockWaiterKey.Matches(name, key) && sharing.IsBlockedBy(key.Key)));
        return (blockers, firstPage!.Value.Revision, firstPage.Value.KeyCount);

        async Task<RangeResponse?> ReadAsync(RangeRequest next)
        {
            var (page, readAt) = await store.ReadKeysWithLeasesAsync(next, cancellationToken).AnyContext();
            firstPage ??= (readAt, page.Count);
            return page;
        }
    }
}
