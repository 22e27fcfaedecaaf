using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// The lock queue: the first-in, first-out queue of waiters behind an exclusive lock or an election, implemented with etcd's lock recipe.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>A waiter joins by creating a leased key under NAME/. Keys are ordered by their create revision.</item>
/// <item>If no older waiter exists, the waiter holds the lock.</item>
/// <item>Otherwise it watches only its predecessor's key and its own, so that a release wakes a single waiter.</item>
/// <item>When either key is deleted, it reads its position again, because the predecessor may have left without ever holding the
/// lock.</item>
/// </list>
/// </remarks>
internal sealed class LockQueue(QuorumStore store)
{
    private readonly LockQueueScanner _scanner = new(store);

    /// <summary>
    /// Adds a waiter, or returns the existing waiter with this key. If the call is cancelled, the waiter may still be added.
    /// </summary>
    public async Task<JoinedWaiter> JoinAsync(
        ByteString name, ByteString key, long lease, ByteString value, CancellationToken cancellationToken)
    {
        var request = LockWaiter.Join(name, key, lease, value);
        var (response, revision) = await store.CommitAsync(request, cancellationToken).AnyContext();
        return JoinedWaiter.Read(name, key, value, response, revision);
    }

    /// <summary>Waits until a waiter is first in the queue.</summary>
    /// <returns>The store's revision at that time, or null if the waiter's key was deleted.</returns>
    public async Task<long?> WaitAsync(JoinedWaiter joined, CancellationToken cancellationToken)
    {
        var waiter = joined.Waiter;
        var (position, revision) = (joined.Position, joined.Revision);
        if (position is null) (position, revision) = await store.RangeAsync(waiter.QueryPosition(), cancellationToken).AnyContext();
        while (true)
        {
            joined = await _scanner.SkipOtherKeysAsync(joined with { Position = position, Revision = revision }, cancellationToken)
                .AnyContext();
            if (!waiter.TryReadPosition(joined.Position!, out var predecessor)) return null;
            if (predecessor is null) return joined.Revision;

            // Closing the watches takes time, so it happens in the background, where it does not delay the new holder.
            var watches = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            try
            {
                await WaitForEitherDeleteAsync(predecessor, waiter.Key, joined.Revision, watches.Token).AnyContext();
                (position, revision) = await store.RangeAsync(waiter.QueryPosition(), cancellationToken).AnyContext();
            }
            finally
            {
                Scheduler.Detach(CancelWatchesAsync, watches);
            }
        }
    }

    private static async Task CancelWatchesAsync(CancellationTokenSource watches)
    {
        using (watches) await watches.SignalAsync().AnyContext();
    }

    private async Task WaitForEitherDeleteAsync(
        ByteString firstKey, ByteString secondKey, long afterRevision, CancellationToken cancellationToken)
    {
        try
        {
            var completed = await Task.WhenAny(
                    WaitForDeleteAsync(firstKey, afterRevision, cancellationToken),
                    WaitForDeleteAsync(secondKey, afterRevision, cancellationToken)).AnyContext();
            await completed.AnyContext();
        }
        catch (CompactedException)
        {
            // The watch may have missed a delete. That is harmless, because the caller reads the waiter's position again.
        }
    }

    private async Task WaitForDeleteAsync(ByteString key, long afterRevision, CancellationToken cancellationToken)
    {
        var interval = new KeyInterval(key.Memory, default);
        await foreach (var changes in store.WatchAsync(interval, afterRevision + 1, WatchKind.Lock, cancellationToken).AnyContext())
        {
            // The waiter has left if its key was deleted, or was overwritten so that it no longer has a lease that fits the key's name.
            if (changes.Changes[0].Entry is not { } entry || !LockWaiterKey.HasLeaseSuffix(key.Span, entry.Lease)) return;
        }
    }
}
