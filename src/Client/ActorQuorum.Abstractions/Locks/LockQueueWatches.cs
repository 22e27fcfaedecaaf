using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>Gives all waiters of a <see cref="LockQueue"/> that have the same name and lease one <see cref="LockQueueWatch"/>.</summary>
internal sealed class LockQueueWatches(QuorumStore store) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ByteString, LockQueueWatch> _watches = [];

    /// <summary>Waits until the blockers of a position leave a slot free. That admits the waiter if the position is complete.</summary>
    /// <returns>The revision that freed the slot, or null if the waiter's own key was deleted first.</returns>
    /// <exception cref="CompactedException">The watch has missed changes, so the position must be read again.</exception>
    public async Task<long?> WaitAsync(LockWaiter waiter, QueuePosition position, CancellationToken cancellationToken)
    {
        LockQueueWatch watch;
        LockQueueWatch.Subscription subscription;
        lock (_gate)
        {
            watch = GetWatch(waiter, position.Revision);
            subscription = watch.Subscribe(waiter, position);
        }

        try
        {
            return await subscription.Task.WaitAsync(cancellationToken).AnyContext();
        }
        finally
        {
            lock (_gate) watch.Unsubscribe(subscription);
        }
    }

    /// <summary>
    /// Whether the queue's watch is open, and all blockers have the waiter's lease. A node reports their departures at once, whereas it
    /// can defer the departures of keys with other leases.
    /// </summary>
    public bool IsWatchingBlockers(LockWaiter waiter, QueuePosition position)
    {
        var owner = waiter.Prefix;
        lock (_gate)
        {
            return _watches.TryGetValue(owner, out var watch) && watch.Covers(position.Revision)
                && position.Blockers.All(key => key.Span.StartsWith(owner.Span));
        }
    }

    public void Dispose()
    {
        lock (_gate)
            foreach (var watch in _watches.Values) watch.Dispose();
    }

    private LockQueueWatch GetWatch(LockWaiter waiter, long afterRevision)
    {
        var owner = waiter.Prefix;
        if (_watches.TryGetValue(owner, out var watch) && watch.Covers(afterRevision)) return watch;
        watch?.Dispose();
        watch = _watches[owner] = new(store, waiter, afterRevision, _gate, closed => Forget(owner, closed));
        watch.Start();
        return watch;
    }

    private void Forget(ByteString owner, LockQueueWatch watch)
    {
        if (_watches.GetValueOrDefault(owner) == watch) _watches.Remove(owner);
    }
}
