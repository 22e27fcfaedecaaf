using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// The first-in, first-out queue of waiters behind a lock, a semaphore or an election. Its keys are those of etcd's lock recipe.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>A waiter joins by creating a leased key under NAME/. Keys are ordered by their create revision.</item>
/// <item>The same transaction reads the older keys, or a separate query reads the nearest ones if the range has many. If they leave a slot
/// free, the waiter holds the lock.</item>
/// <item>Otherwise the waiter follows the queue's <see cref="LockQueueWatch"/>, and holds the lock once enough of those keys are deleted.
/// That needs no further read, because a new key can only join behind it. A handover therefore takes one commit: the release.</item>
/// </list>
/// To avoid a thundering herd, a node defers a release for all but the next holder (<see cref="LockWaiter.WatchQueue"/>). A waiter far back
/// in the queue also first watches only its own key and, for each slot, one key ahead of it. When any of them is deleted, it reads its
/// position again, and is then usually near enough to the head for step 3. The waiter uses the queue's watch for those keys if there
/// are many slots, or if the keys have the waiter's lease and that watch is already open.
/// </remarks>
internal sealed class LockQueue(QuorumStore store) : IDisposable
{
    private readonly LockQueueScanner _scanner = new(store);
    private readonly LockQueueWatches _watches = new(store);

    /// <summary>Limits the reads of <see cref="WaitAsync"/>. The caller of <see cref="JoinAsync"/> takes a permit itself.</summary>
    public RequestLimiter Limiter { get; init; } = new();

    /// <summary>
    /// Adds a waiter, or returns the existing waiter with this key. If the call is cancelled, the waiter may still be added.
    /// </summary>
    public async Task<JoinedWaiter> JoinAsync(
        ByteString name, ByteString key, long lease, ByteString value, LockSharing sharing, bool isPatient,
        CancellationToken cancellationToken)
    {
        var request = LockWaiter.Join(name, key, lease, value, isPatient && sharing == LockSharing.Exclusive);

        // The first attempt has created the key if its response was dropped, so the second attempt only finds that key.
        var (response, revision) = await TryCommitAsync(request, cancellationToken).AnyContext()
            ?? await store.CommitAsync(request, cancellationToken).AnyContext();
        return JoinedWaiter.Read(name, key, value, sharing, response, revision);
    }

    /// <summary>
    /// Commits a transaction that reads the queue. Returns null if it was applied but its response was dropped, which happens when the
    /// transaction is retried after a leader change and the response was too large for the deduplication table.
    /// </summary>
    public async Task<(TxnResponse Response, long Revision)?> TryCommitAsync(TxnRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return await store.CommitAsync(request, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (EtcdErrors.Mentions(e.Message, ErrorCode.TookEffect))
        {
            return null;
        }
    }

    /// <summary>Reads a waiter's current position. Returns null if its key was deleted.</summary>
    public async Task<QueuePosition?> ReadPositionAsync(LockWaiter waiter, CancellationToken cancellationToken)
    {
        var (response, revision) = await store.ReadKeysWithLeasesAsync(waiter.QueryPosition(), cancellationToken).AnyContext();
        if (!waiter.IsFirstKeyOf(response)) return null;
        return QueuePosition.Read(waiter.Name, waiter.Sharing, response.Kvs, revision)
            ?? await _scanner.ScanPositionAsync(waiter, cancellationToken).AnyContext();
    }

    /// <summary>Waits until a waiter holds the lock.</summary>
    /// <returns>
    /// A revision at which it held the lock, or null if its key was deleted before. A watch can lag, so the caller must check that the
    /// waiter's lease has not expired since that revision.
    /// </returns>
    public async Task<long?> WaitAsync(JoinedWaiter joined, CancellationToken cancellationToken)
    {
        var waiter = joined.Waiter;
        var watchesQueue = true;
        for (var position = joined.Position; ; position = null)
        {
            if (position is null)
            {
                using var permit = await Limiter.EnterAsync(bypass: default, cancellationToken).AnyContext();
                position = await ReadPositionAsync(waiter, cancellationToken).AnyContext();
            }

            if (position is null) return null;
            if (position.Admits(waiter.Sharing)) return position.Revision;
            try
            {
                var hasFewBlockers = position is { IsComplete: false, Blockers.Count: <= QueuePosition.MaxWatchedSlots };
                if ((hasFewBlockers && !_watches.IsWatchingBlockers(waiter, position)) || !watchesQueue)
                {
                    var blockers = position.Blockers.Take(waiter.Sharing.MaxHolders);
                    await WaitForAnyDeleteAsync([.. blockers, waiter.Key], position.Revision, cancellationToken).AnyContext();
                    continue;
                }

                // On etcd, only the next read shows whether the user has lost its permission during the wait.
                var admittedAt = await _watches.WaitAsync(waiter, position, cancellationToken).AnyContext();
                if (position.IsComplete && store.Gateway.ReauthorizesWatches) return admittedAt;
            }
            catch (CompactedException)
            {
                // The watch may have missed a delete, so read the position again. The queue's watch also ends in this way when it delivers
                // application data, which the waiter for an exclusive lock avoids by watching only its predecessor from now on.
                watchesQueue = waiter.Sharing != LockSharing.Exclusive;
            }
        }
    }

    /// <summary>Deletes a waiter's key, or returns false and keeps the key if the waiter holds the lock.</summary>
    /// <remarks>
    /// The delete depends on a blocker, because the blockers may be leaving at the same time. In that case the position is read again.
    /// </remarks>
    public async Task<bool> LeaveUnlessAdmittedAsync(LockWaiter waiter)
    {
        while (await ReadPositionAsync(waiter, CancellationToken.None).AnyContext() is { } position)
        {
            if (position.Admits(waiter.Sharing)) return false;
            var (response, _) = await store.CommitAsync(waiter.LeaveIfBlockedBy(position.Blockers[0]), CancellationToken.None).AnyContext();
            if (response.Succeeded) return true;
        }

        // The key is no longer a waiter's, but it still exists if another client has overwritten it.
        await store.DeleteAsync(waiter.Key.Memory, CancellationToken.None).AnyContext();
        return true;
    }

    /// <summary>Closes the watches that were kept for the next wait.</summary>
    public void Dispose() => _watches.Dispose();

    private static async Task CancelWatchesAsync((CancellationTokenSource Source, Task[] Tasks) watches)
    {
        using (watches.Source) await watches.Source.SignalAsync().AnyContext();

        // Observe the errors of the watches that did not end first.
        await Task.WhenAll(watches.Tasks).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WaitForAnyDeleteAsync(ByteString[] keys, long afterRevision, CancellationToken cancellationToken)
    {
        var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] watches = [.. keys.Select(key => WaitForDeleteAsync(key, afterRevision, stop.Token))];
        var completed = await Task.WhenAny(watches).AnyContext();

        // Closing the watches takes time, so it happens in the background, where it does not delay the waiter.
        Scheduler.Detach(CancelWatchesAsync, (stop, watches));
        await completed.AnyContext();
    }

    private async Task WaitForDeleteAsync(ByteString key, long afterRevision, CancellationToken cancellationToken)
    {
        var watch = new StoreWatchRequest(new(key.Memory, default), afterRevision + 1) { Kind = WatchKind.Lock };
        await foreach (var changes in store.WatchAsync(watch, cancellationToken).AnyContext())
            if (LockWaiterKey.HasLeft(changes.Changes[0])) return;
    }
}
