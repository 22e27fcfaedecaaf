using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Locks;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Watches;

/// <summary>
/// Avoids a thundering herd when a lock is released. It tells the <see cref="WatchHub"/> which watches on the lock's queue can keep
/// waiting, and remembers them, because they have unread changes. Callers must hold the hub's lock.
/// </summary>
/// <remarks>
/// <see cref="Watch.WaiterPrefix"/> names the lease of the watch's waiters. A delete cannot admit any of them while the first key of the
/// queue is an exclusive holder with another lease. No event is dropped: the watch receives the deferred deletes when one of its own keys
/// becomes the first or is deleted, when its client asks for progress, when a compaction needs its history, or after
/// <see cref="MaxRevisions"/>.
/// </remarks>
internal sealed class DeferredLockWatches
{
    /// <summary>Limits the history that a deferred watch retains, and must search when it wakes.</summary>
    public const int MaxRevisions = 256;

    /// <summary>
    /// The holder of a longer queue is not searched. Its release still wakes only a few watches, because only the waiters near the head
    /// watch the whole queue (see <see cref="QueuePosition.MaxLeasesAhead"/>).
    /// </summary>
    private const int MaxScannedKeys = 256;

    /// <summary>The watches with their first unread revision, oldest first, so that finding the overdue ones visits no others.</summary>
    private readonly LinkedList<(Watch Watch, long Since)> _byAge = [];
    private readonly Dictionary<Watch, LinkedListNode<(Watch Watch, long Since)>> _watches = [];

    /// <summary>The start of the queue that was read last, and its exclusive holder. All watches of one release share that read.</summary>
    private (ReadOnlyMemory<byte> Queue, byte[]? Key) _holder;

    public Watch[] ToArray() => [.. _watches.Keys];

    public bool Contains(Watch watch) => watch.WaiterPrefix is not null && _watches.ContainsKey(watch);

    /// <summary>Whether a change cannot admit any waiter of a watch. <paramref name="index"/> must include that change.</summary>
    public bool CanDefer(Watch watch, KeyVersion change, IKeyReader index)
    {
        if (watch.WaiterPrefix is not { } prefix || change.IsLive || change.Key.AsSpan().StartsWith(prefix.Span)) return false;
        var keys = watch.Options.Keys;
        if (!_holder.Queue.Span.SequenceEqual(keys.Start.Span)) _holder = (keys.Start, FindExclusiveHolder(keys, index));
        return _holder.Key is { } holder && !holder.AsSpan().StartsWith(prefix.Span);
    }

    /// <summary>Defers a watch during the batch of changes that begins at a revision, unless the watch is deferred already.</summary>
    public void Add(Watch watch, long revision)
    {
        if (!_watches.ContainsKey(watch)) _watches.Add(watch, _byAge.AddLast((watch, revision)));
    }

    public void Remove(Watch watch)
    {
        if (watch.WaiterPrefix is not null && _watches.Remove(watch, out var node)) _byAge.Remove(node);
    }

    /// <summary>Ends the matching of a batch of changes, after which a lock may have another holder.</summary>
    public void EndBatch() => _holder = default;

    /// <summary>Returns a watch that has been deferred for too long at a revision, or null.</summary>
    public Watch? FindOverdue(long revision) =>
        _byAge.First is { } oldest && revision - oldest.Value.Since >= MaxRevisions ? oldest.Value.Watch : null;

    /// <summary>Returns the first key of a queue if it excludes all other waiters and is cheap to find, or else null.</summary>
    private static byte[]? FindExclusiveHolder(KeyInterval queue, IKeyReader index)
    {
        var name = UnsafeByteOperations.UnsafeWrap(queue.Start[..^"/-".Length]);
        var keys = LockWaiter.AllKeys(name);
        KeyVersion? first;
        try
        {
            using var reads = DiskReads.Forbid();
            using var meter = ReadMeter.BeginShared();
            var total = index.Count(keys);
            if (total > MaxScannedKeys) return null;

            // The keys of a busy lock are all in the memtable, whose scan skips the former holders' tombstones much faster.
            first = FindOldest(index.ScanCounted(keys, total));
        }
        catch (Exception failure) when (failure is ValueUnavailableException or LongReadException)
        {
            return null;
        }

        var isExclusive = first is not null && LockWaiterKey.Matches(name, first.Key, first.Lease)
            && !LockWaiterKey.IsReader(first.Key) && LockWaiterKey.GetMaxHolders(first.Key) == 1;
        return isExclusive ? first!.Key : null;
    }

    private static KeyVersion? FindOldest(LiveKeys keys)
    {
        KeyVersion? oldest = null;
        foreach (var version in keys)
            if (oldest is null || version.CreateRevision < oldest.CreateRevision) oldest = version;
        return oldest;
    }
}
