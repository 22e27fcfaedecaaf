using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// One watch on all keys of a lock's queue, which the waiters with one lease share. It admits a waiter when enough of its blockers have
/// left.
/// </summary>
/// <remarks>
/// <para>A waiter's own key is in the same range as its blockers, so the watch reports their departures in the true order. A waiter whose
/// key was deleted first is therefore never admitted, however much the watch lags.</para>
/// <para>A waiter has read its position at some revision, and only later departures count, because an etcd client reuses its key when it
/// joins again. The watch may already be past that revision, so it remembers the most recent departures.</para>
/// <para>The watch stays open for a short time after its last waiter, because a process that has just held a contended lock often waits
/// for it again. Callers of the public methods must hold <c>gate</c>.</para>
/// </remarks>
internal sealed class LockQueueWatch(QuorumStore store, LockWaiter first, long afterRevision, Lock gate, Action<LockQueueWatch> onClosed)
    : IDisposable
{
    /// <summary>How long a watch without waiters stays open.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(1);

    /// <summary>An idle watch closes after this many revisions with departures, so that former holders do not form a herd.</summary>
    private const int MaxIdleRevisions = 4;
    private const int MaxRecentRevisions = 16;

    private readonly ClusterEpoch? _epoch = store.Gateway.Epoch;
    private readonly HashSet<Subscription> _subscriptions = [];

    /// <summary>The subscriptions that each key's departure concerns, so that a release does not visit the whole queue.</summary>
    private readonly Dictionary<ByteString, HashSet<Subscription>> _byKey = [];
    private readonly Queue<Departures> _recent = new();
    private readonly CancellationTokenSource _stop = new(Timeout.InfiniteTimeSpan, Scheduler.Time);

    // All departures after this revision are in _recent, or are still to come.
    private long _knownAfter = afterRevision;
    private int _idleRevisions;
    private bool _isClosing;
    private bool _isDisposed;

    /// <summary>Whether the watch can report every departure after a revision of the current cluster history.</summary>
    public bool Covers(long revision) => !_isClosing && revision >= _knownAfter && _epoch is not { HasEnded: true };

    public void Start() => Scheduler.Detach(static watch => watch.RunAsync(), this);

    public Subscription Subscribe(LockWaiter waiter, QueuePosition position)
    {
        var subscription = new Subscription(waiter, position);
        _subscriptions.Add(subscription);
        foreach (var key in subscription.Keys) (CollectionsMarshal.GetValueRefOrAddDefault(_byKey, key, out _) ??= []).Add(subscription);
        _idleRevisions = 0;
        _stop.CancelAfter(Timeout.InfiniteTimeSpan);
        foreach (var departures in _recent) subscription.Apply(departures);
        return subscription;
    }

    public void Unsubscribe(Subscription subscription)
    {
        foreach (var key in subscription.Keys)
            if (_byKey.TryGetValue(key, out var concerned) && concerned.Remove(subscription) && concerned.Count == 0) _byKey.Remove(key);
        if (_subscriptions.Remove(subscription) && _subscriptions.Count == 0) ScheduleClose();
    }

    /// <summary>Closes the watch as soon as it has no waiters.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        if (_subscriptions.Count == 0) ScheduleClose();
    }

    private static CompactedException CreateClosedError() => new("the watch of the lock's queue has closed", compactedRevision: 1);

    private void ScheduleClose()
    {
        if (_isClosing) return;
        _isClosing = _isDisposed;
        _stop.CancelAfter(_isDisposed ? TimeSpan.Zero : IdleTimeout);
    }

    private async Task RunAsync()
    {
        Activity.Current = null;

        // The idle timer can fire just as a waiter subscribes. That waiter then reads its position again, as it does after a compaction.
        Exception error = CreateClosedError();
        try
        {
            await foreach (var changes in store.WatchAsync(first.WatchQueue(_knownAfter + 1), _stop.Token).AnyContext())
            {
                if (!changes.Changes.Any(LockWaiterKey.HasLeft)) continue;
                ByteString[] left = [.. changes.Changes.Where(LockWaiterKey.HasLeft).Select(change => change.Key.ToByteString())];
                var hasData = changes.Changes.Any(change => change.Entry is not null && LockWaiterKey.HasLeft(change));
                lock (gate)
                {
                    Publish(new(changes.Revision, left));
                    if (hasData) foreach (var subscription in _subscriptions) subscription.EndIfExclusive();
                }
            }
        }
        catch (Exception e)
        {
            if (!_stop.IsCancellationRequested) error = e;
        }

        lock (gate)
        {
            _isClosing = true;
            foreach (var subscription in _subscriptions) subscription.TrySetException(error);
            _stop.Dispose();
            onClosed(this);
        }
    }

    private void Publish(Departures departures)
    {
        if (_recent.Count == MaxRecentRevisions) _knownAfter = _recent.Dequeue().Revision;
        _recent.Enqueue(departures);
        foreach (var subscription in departures.Keys.SelectMany(key => _byKey.GetValueOrDefault(key) ?? []).Distinct())
            subscription.Apply(departures);
        if (_subscriptions.Count == 0 && ++_idleRevisions == MaxIdleRevisions) Dispose();
    }

    /// <summary>The keys that left the queue in one revision.</summary>
    internal readonly record struct Departures(long Revision, ByteString[] Keys);

    /// <summary>One wait. Its result is the revision that admitted the waiter, or null if the waiter's own key has left.</summary>
    internal sealed class Subscription(LockWaiter waiter, QueuePosition position) : TaskCompletionSource<long?>(Scheduler.ContinueLater)
    {
        private readonly HashSet<ByteString> _blockers = [.. position.Blockers];

        public IEnumerable<ByteString> Keys => position.Blockers.Append(waiter.Key);

        public void Apply(Departures departures)
        {
            if (departures.Revision <= position.Revision) return;
            _blockers.ExceptWith(departures.Keys);
            if (departures.Keys.Contains(waiter.Key)) TrySetResult(null);
            else if (waiter.Sharing.CountFreeSlots(_blockers) > 0) TrySetResult(departures.Revision);
        }

        /// <summary>Ends the wait for an exclusive lock, which needs only its predecessor's key and so need not receive data.</summary>
        public void EndIfExclusive()
        {
            if (waiter.Sharing == LockSharing.Exclusive) TrySetException(CreateClosedError());
        }
    }
}
