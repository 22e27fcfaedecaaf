using System.Collections.Immutable;

namespace ActorQuorum.KeyValues.Leases;

internal enum LeaseState
{
    /// <summary>The lease does not exist.</summary>
    Unknown,

    Alive,

    /// <summary>The lease has expired and can no longer be renewed, because its removal may already be in the log.</summary>
    Expiring,
}

/// <summary>
/// Tracks the deadlines of all leases. Every node has an instance, but only the leader expires leases. Deadlines use the local monotonic
/// clock, so they are never sent to another node. A renewal only updates the deadline, and the lease is requeued when its old deadline
/// is reached. A lease therefore costs one queue operation per TTL, however often it is renewed.
/// </summary>
internal sealed class LeaseClock
{
    /// <summary>Removed leases leave stale entries in the queue. At least this many are tolerated before the queue is rebuilt.</summary>
    private const int MaxStaleEntries = 1000;

    /// <summary>
    /// The maximum number of queue entries that <see cref="TakeExpired"/> examines per call. After an election, the entries of all leases
    /// with the same TTL become due together, even if the leases have since been renewed.
    /// </summary>
    private const int MaxEntriesPerCall = 1000;

    private readonly Dictionary<long, Countdown> _leases = [];
    private readonly PriorityQueue<Countdown, TimeSpan> _queue = new();

    public int Count => _leases.Count;

    /// <summary>The number of queue entries, including those of leases that were removed.</summary>
    public int QueueLength => _queue.Count;

    public void Apply(LeaseChanges changes, TimeSpan now)
    {
        if (changes.ReplacesAll)
        {
            _leases.Clear();
            _queue.Clear();
        }

        foreach (var (kind, id, ttlSeconds) in changes.Changes)
        {
            if (kind == LeaseChangeKind.Removed) _leases.Remove(id);
            else if (kind == LeaseChangeKind.Granted) Start(_leases[id] = new(id, ttlSeconds), now);
            else CancelExpiry([id]);
        }

        if (_queue.Count > MaxStaleEntries + (2 * _leases.Count)) Rebuild();
    }

    /// <summary>
    /// Resets every lease to its full TTL. A new leader calls this method, because the old leader may have just renewed any lease.
    /// </summary>
    public void Restart(TimeSpan now)
    {
        _queue.Clear();
        foreach (var lease in _leases.Values) Start(lease, now);
    }

    public LeaseState Renew(long id, TimeSpan now, out long ttlSeconds)
    {
        var state = Find(id, now, out ttlSeconds, out _);
        if (state == LeaseState.Alive) _leases[id].Deadline = now + _leases[id].Ttl;
        return state;
    }

    public LeaseState Find(long id, TimeSpan now, out long ttlSeconds, out TimeSpan remaining)
    {
        (ttlSeconds, remaining) = (0, default);
        if (!_leases.TryGetValue(id, out var lease)) return LeaseState.Unknown;
        ttlSeconds = lease.TtlSeconds;
        remaining = lease.Deadline > now ? lease.Deadline - now : TimeSpan.Zero;
        return lease.IsExpiring ? LeaseState.Expiring : LeaseState.Alive;
    }

    /// <summary>Marks a batch of leases as expiring and returns their ids. More may be due even if the result is empty.</summary>
    public ImmutableArray<long> TakeExpired(TimeSpan now, int limit)
    {
        if (!_queue.TryPeek(out _, out var first) || first > now) return [];
        var expired = ImmutableArray.CreateBuilder<long>();
        for (var entries = 0; entries < MaxEntriesPerCall && expired.Count < limit; entries++)
        {
            if (!_queue.TryPeek(out var lease, out var queuedDeadline) || queuedDeadline > now) break;
            _queue.Dequeue();
            if (_leases.GetValueOrDefault(lease.Id) != lease) continue;
            if (lease.Deadline > now)
            {
                _queue.Enqueue(lease, lease.Deadline);
                continue;
            }

            lease.IsExpiring = true;
            expired.Add(lease.Id);
        }

        return expired.DrainToImmutable();
    }

    /// <summary>
    /// Makes expiring leases renewable again and requeues them. Call this method only if their removal is definitely not in the log.
    /// </summary>
    public void CancelExpiry(ImmutableArray<long> ids)
    {
        foreach (var id in ids)
        {
            if (!_leases.TryGetValue(id, out var lease) || !lease.IsExpiring) continue;
            lease.IsExpiring = false;
            _queue.Enqueue(lease, lease.Deadline);
        }
    }

    private void Start(Countdown lease, TimeSpan now)
    {
        (lease.Deadline, lease.IsExpiring) = (now + lease.Ttl, false);
        _queue.Enqueue(lease, lease.Deadline);
    }

    private void Rebuild()
    {
        _queue.Clear();
        foreach (var lease in _leases.Values)
            if (!lease.IsExpiring)
                _queue.Enqueue(lease, lease.Deadline);
    }

    private sealed class Countdown(long id, long ttlSeconds)
    {
        public long Id => id;

        public long TtlSeconds => ttlSeconds;

        public TimeSpan Ttl => TimeSpan.FromSeconds(ttlSeconds);

        public TimeSpan Deadline { get; set; }

        public bool IsExpiring { get; set; }
    }
}
