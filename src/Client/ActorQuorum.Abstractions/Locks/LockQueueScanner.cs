using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// Finds the waiters of a lock or an election for <see cref="LockQueue"/> when unrelated keys, such as application data, share the
/// prefix NAME/. A read of the oldest or the preceding key normally suffices, so the range is scanned only if that key is not a waiter's.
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
            var (first, _) = await ScanAsync(name, long.MaxValue, cancellationToken).AnyContext();
            if (first is null) return (null, oldest, revision);

            // The oldest waiter found joined after the first read. The pages of the scan are read at different revisions, so it may have
            // missed another new waiter that is older. Start over.
            if (first.CreateRevision > revision) continue;
            (found, revision) = await store.RangeAsync(new RangeRequest { Key = first.Key }, cancellationToken).AnyContext();
            if (found.Kvs is [var current] && current.CreateRevision == first.CreateRevision) return (current, null, revision);
        }
    }

    /// <summary>If the predecessor in a waiter's position is an unrelated key, replaces it with the nearest older waiter.</summary>
    public async Task<JoinedWaiter> SkipOtherKeysAsync(JoinedWaiter joined, CancellationToken cancellationToken)
    {
        var waiter = joined.Waiter;
        if (joined.Position?.Kvs is not [var own, var before] || own.CreateRevision != waiter.CreateRevision
            || LockWaiterKey.Matches(waiter.Name, before))
            return joined;
        var (_, predecessor) = await ScanAsync(waiter.Name, waiter.CreateRevision - 1, cancellationToken).AnyContext();
        if (predecessor is not null) return joined with { Position = new() { Kvs = { own, predecessor } } };

        // The waiter's own key may have been deleted during the scan.
        var request = new RangeRequest { Key = waiter.Key, KeysOnly = true };
        var (position, revision) = await store.RangeAsync(request, cancellationToken).AnyContext();
        return joined with { Position = position, Revision = revision };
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
            Key = ByteString.CopyFrom(keys.Start.Span), RangeEnd = ByteString.CopyFrom(keys.RangeEnd.Span),
            KeysOnly = true, Limit = PageKeys,
        };
        long? firstRevision = null;
        await foreach (var page in s_pager.ReadAsync(request, ReadAsync).AnyContext())
            foreach (var key in page.Kvs.Where(key => key.CreateRevision <= revision && LockWaiterKey.Matches(name, key))) visit(key);
        return firstRevision!.Value;

        async Task<RangeResponse?> ReadAsync(RangeRequest next)
        {
            var (page, readAt) = await store.RangeAsync(next, cancellationToken).AnyContext();
            firstRevision ??= readAt;
            return page;
        }
    }

    /// <summary>Finds the oldest and the newest waiter that joined at or before a revision.</summary>
    private async Task<(KeyValue? Oldest, KeyValue? Newest)> ScanAsync(ByteString name, long revision, CancellationToken cancellationToken)
    {
        KeyValue? oldest = null, newest = null;
        await VisitAsync(
            name, revision,
            key =>
            {
                if (oldest is null || key.CreateRevision < oldest.CreateRevision) oldest = key;
                if (newest is null || key.CreateRevision > newest.CreateRevision) newest = key;
            },
            cancellationToken).AnyContext();
        return (oldest, newest);
    }

    private static ByteString Concat(ByteString start, ReadOnlySpan<byte> end) => ByteString.CopyFrom([.. start.Span, .. end]);
}
