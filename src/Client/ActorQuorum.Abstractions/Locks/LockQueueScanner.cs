using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// Reads all waiters of a lock or an election in pages. That is needed only when a short read does not suffice: for a semaphore or read
/// lock with a long queue, or when unrelated keys, such as application data, share the prefix NAME/.
/// </summary>
internal sealed class LockQueueScanner(QuorumStore store)
{
    public const int PageKeys = 1000;

    private static readonly Pager s_pager = new(PageKeys, PageBytes: 1 << 20);

    /// <summary>
    /// Returns the key range that contains all waiters, from NAME/- to NAME/g. A waiter's key continues with its lease ID, which starts
    /// with a minus sign or a hexadecimal digit.
    /// </summary>
    public static KeyInterval GetKeys(ByteString name) => new(Concat(name, "/-"u8).Memory, Concat(name, "/g"u8).Memory);

    /// <summary>Finds the holder of a lock, or the leader of an election.</summary>
    /// <returns>The first waiter; the oldest unrelated key if there is no waiter; and the revision of the read.</returns>
    public async Task<(KeyValue? First, KeyValue? OtherKey, long Revision)> FindFirstAsync(
        ByteString name, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (found, revision) = await store.RangeAsync(LockWaiter.First(name), cancellationToken).AnyContext();
            var oldest = found.Kvs.FirstOrDefault();
            if (oldest is null || LockWaiterKey.Matches(name, oldest)) return (oldest, null, revision);
            var first = await ScanForOldestAsync(name, cancellationToken).AnyContext();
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
        List<KeyValue> blockers = [];
        var revision = await VisitAsync(waiter.Name, waiter.CreateRevision - 1, AddIfBlocking, cancellationToken).AnyContext();
        if (waiter.Sharing == LockSharing.Exclusive && blockers.MaxBy(key => key.CreateRevision) is { } predecessor)
            return QueuePosition.Behind(predecessor, revision);

        // The pages were read at different revisions, so a blocker may be missing because it was deleted after the waiter's own key.
        var (own, _) = await store.ReadKeysWithLeasesAsync(new() { Key = waiter.Key }, cancellationToken).AnyContext();
        return waiter.IsFirstKeyOf(own) ? new(revision, [.. blockers.Select(key => key.Key)], IsComplete: true) : null;

        void AddIfBlocking(KeyValue key)
        {
            if (waiter.Sharing.IsBlockedBy(key.Key)) blockers.Add(key);
        }
    }

    /// <summary>
    /// Visits the waiters that joined at or before a past revision, and returns the revision of the first page. The pages need not be read
    /// at one revision, because that set of waiters can only shrink.
    /// </summary>
    public async Task<long> VisitAsync(ByteString name, long revision, Action<KeyValue> visit, CancellationToken cancellationToken)
    {
        var keys = GetKeys(name);
        var request = new RangeRequest
        {
            Key = ByteString.CopyFrom(keys.Start.Span), RangeEnd = ByteString.CopyFrom(keys.RangeEnd.Span), Limit = PageKeys,
        };
        long? firstRevision = null;
        await foreach (var page in s_pager.ReadAsync(request, ReadAsync).AnyContext())
            foreach (var key in page.Kvs.Where(key => key.CreateRevision <= revision && LockWaiterKey.Matches(name, key))) visit(key);
        return firstRevision!.Value;

        async Task<RangeResponse?> ReadAsync(RangeRequest next)
        {
            var (page, readAt) = await store.ReadKeysWithLeasesAsync(next, cancellationToken).AnyContext();
            firstRevision ??= readAt;
            return page;
        }
    }

    private async Task<KeyValue?> ScanForOldestAsync(ByteString name, CancellationToken cancellationToken)
    {
        KeyValue? oldest = null;
        await VisitAsync(name, long.MaxValue, KeepIfOlder, cancellationToken).AnyContext();
        return oldest;

        void KeepIfOlder(KeyValue key)
        {
            if (oldest is null || key.CreateRevision < oldest.CreateRevision) oldest = key;
        }
    }

    private static ByteString Concat(ByteString start, ReadOnlySpan<byte> end) => ByteString.CopyFrom([.. start.Span, .. end]);
}
