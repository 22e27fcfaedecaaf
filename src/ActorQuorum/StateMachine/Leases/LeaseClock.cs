using System.Collections.Immutable;
using ActorQuorum.Core;

namespace ActorQuorum.StateMachine.Leases;

/// <summary>The state that the <see cref="LeaseClock"/> reports when a lease is looked up or renewed.</summary>
internal enum LeaseState
{
    /// <summary>The lease does not exist.</summary>
    Unknown,

    Alive,

    /// <summary>The lease has expired and can no longer be renewed, because its removal may already be in the log.</summary>
    Expiring,

    /// <summary>
    /// The lease was renewed, but the log may hold a checkpoint with a shorter remaining time. The caller must clear that checkpoint before
    /// it acknowledges the renewal, or a new leader could expire the lease too early.
    /// </summary>
    Recorded,
}

/// <summary>
/// Tracks the deadlines of all leases. Every node has an instance, but only the leader expires leases. Deadlines use the local monotonic
/// clock, so they are never sent to another node.
/// </summary>
/// <remarks>
/// A renewal only updates the deadline, and the lease is requeued when its old deadline is reached, so a lease costs one queue operation
/// per TTL however often it is renewed. A new leader restarts every lease, so frequent elections could keep a lease alive forever. Like
/// etcd's lease checkpoints, the leader therefore records the remaining time of idle leases in the log, and a new leader resumes from that
/// time.
/// </remarks>
internal sealed class LeaseClock
{
    /// <summary>Removed leases leave stale entries in the queue. At least this many are tolerated before the queue is rebuilt.</summary>
    private const int MaxStaleEntries = 1000;

    /// <summary>
    /// The maximum number of queue entries that <see cref="TakeExpired"/> examines per call. After an election, the entries of all leases
    /// with the same TTL become due together, even if the leases have since been renewed.
    /// </summary>
    private const int MaxEntriesPerCall = 1000;

    /// <summary>
    /// Leases with a shorter TTL are never checkpointed, so that their renewals never wait for a log write that clears a checkpoint.
    /// </summary>
    private const long MinRecordedTtlSeconds = 5;

    private static readonly TimeSpan s_minRegularInterval = TimeSpan.FromSeconds(1);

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

        foreach (var (kind, id, ttlSeconds, remainingMilliseconds) in changes.Changes)
        {
            Invariant.Check(kind != LeaseChangeKind.Granted || !_leases.ContainsKey(id), $"lease {id} was granted while it exists");
            var recorded = TimeSpan.FromMilliseconds(remainingMilliseconds);
            if (kind == LeaseChangeKind.Removed) _leases.Remove(id);
            else if (kind == LeaseChangeKind.Granted) Start(_leases[id] = new(id, ttlSeconds) { Recorded = recorded }, now);
            else if (kind == LeaseChangeKind.Postponed) CancelExpiry([id]);
            else if (_leases.TryGetValue(id, out var lease)) (lease.Recorded, lease.IsBeingRecorded) = (recorded, false);
        }

        if (_queue.Count > MaxStaleEntries + (2 * _leases.Count)) Rebuild();
    }

    /// <summary>
    /// Gives every lease its recorded time, or its full TTL if it has none, because the old leader may have just renewed it. A new
    /// leader calls this method after it has applied all entries of earlier terms.
    /// </summary>
    public void Restart(TimeSpan now)
    {
        _queue.Clear();
        foreach (var lease in _leases.Values) Start(lease, now);
    }

    public LeaseState Renew(long id, TimeSpan now, out long ttlSeconds)
    {
        var state = Find(id, now, out ttlSeconds, out _);
        if (state != LeaseState.Alive) return state;
        var lease = _leases[id];
        (lease.Deadline, lease.WasRenewed) = (now + lease.Ttl, true);
        return lease.IsBeingRecorded || lease.Recorded > TimeSpan.Zero ? LeaseState.Recorded : LeaseState.Alive;
    }

    /// <summary>
    /// Whether a renewal looks periodic and is not urgent, so that its response may be delayed briefly. At least a third of the TTL must
    /// remain, and at least a second or a quarter of the TTL must have passed since the last renewal.
    /// </summary>
    public bool IsRenewalRegular(long id, TimeSpan now) =>
        _leases.TryGetValue(id, out var lease) && lease.Deadline - now is var left && left >= lease.Ttl / 3
        && (lease.Ttl - left >= s_minRegularInterval || lease.Ttl - left >= lease.Ttl / 4);

    public LeaseState Find(long id, TimeSpan now, out long ttlSeconds, out TimeSpan remaining)
    {
        (ttlSeconds, remaining) = (0, default);
        if (!_leases.TryGetValue(id, out var lease)) return LeaseState.Unknown;
        ttlSeconds = lease.TtlSeconds;
        remaining = lease.Deadline > now ? lease.Deadline - now : TimeSpan.Zero;
        return lease.IsExpiring ? LeaseState.Expiring : LeaseState.Alive;
    }

    /// <summary>
    /// Marks up to <paramref name="limit"/> leases as expiring and returns their IDs. The batch ends early after a lease for which
    /// <paramref name="isLast"/> returns true. More may be due even if the result is empty.
    /// </summary>
    public ImmutableArray<long> TakeExpired(TimeSpan now, int limit, Predicate<long>? isLast = null)
    {
        if (!_queue.TryPeek(out _, out var first) || first > now) return [];
        var expired = ImmutableArray.CreateBuilder<long>();
        for (var entries = 0; entries < MaxEntriesPerCall && expired.Count < limit; entries++)
        {
            if (!_queue.TryPeek(out var lease, out var queuedDeadline) || queuedDeadline > now) break;
            _queue.Dequeue();

            // Skip the stale entry of a lease that was removed.
            if (_leases.GetValueOrDefault(lease.Id) != lease) continue;
            Invariant.Check(!lease.IsExpiring, $"lease {lease.Id} is still queued, although it has already expired");
            if (lease.Deadline > now)
            {
                _queue.Enqueue(lease, lease.Deadline);
                continue;
            }

            lease.IsExpiring = true;
            expired.Add(lease.Id);
            if (isLast?.Invoke(lease.Id) == true) break;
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

    /// <summary>
    /// Returns the leases whose remaining time is worth recording in the log: they seem abandoned, and a change of leader would extend them
    /// by at least <paramref name="gain"/>.
    /// </summary>
    public IEnumerable<long> FindIdle(TimeSpan now, TimeSpan gain) =>
        _leases.Values.Where(lease => IsIdle(lease, now) && lease.TimeAfterFailover - (lease.Deadline - now) >= gain)
            .Select(lease => lease.Id);

    /// <summary>
    /// Returns the remaining time to record for a lease, or null if it is no longer idle. From this call on, a renewal must clear that
    /// record.
    /// </summary>
    public LeaseTime? BeginRecording(long id, TimeSpan now)
    {
        if (!_leases.TryGetValue(id, out var lease) || !IsIdle(lease, now)) return null;
        lease.IsBeingRecorded = true;
        return new(id, (long)Math.Ceiling((lease.Deadline - now).TotalMilliseconds));
    }

    /// <summary>Undoes <see cref="BeginRecording"/>. Call this method only if the recording is definitely not in the log.</summary>
    public void CancelRecording(long id)
    {
        if (_leases.TryGetValue(id, out var lease)) lease.IsBeingRecorded = false;
    }

    /// <summary>
    /// Stops recording a lease's remaining time, because after a revoke the record could be applied to a new lease with the same ID.
    /// </summary>
    public void ExpectRevoke(long id)
    {
        if (_leases.TryGetValue(id, out var lease)) lease.MayBeRevoked = true;
    }

    /// <summary>
    /// Whether an unexpired lease seems abandoned and may be checkpointed. It seems abandoned if this leader has never renewed it, or if
    /// half of its TTL has passed without a renewal, given that clients renew after a third.
    /// </summary>
    private static bool IsIdle(Countdown lease, TimeSpan now) =>
        lease is { TtlSeconds: >= MinRecordedTtlSeconds, MayBeRevoked: false } && lease.Deadline > now
        && (!lease.WasRenewed || lease.Deadline - now <= lease.Ttl / 2);

    private void Start(Countdown lease, TimeSpan now)
    {
        (lease.Deadline, lease.IsExpiring, lease.WasRenewed, lease.IsBeingRecorded) = (now + lease.TimeAfterFailover, false, false, false);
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

        /// <summary>The remaining time that the applied log has recorded; zero if there is none.</summary>
        public TimeSpan Recorded { get; set; }

        public TimeSpan TimeAfterFailover => Recorded > TimeSpan.Zero ? Recorded : Ttl;

        /// <summary>Whether a remaining time was proposed, and has not been applied yet.</summary>
        public bool IsBeingRecorded { get; set; }

        /// <summary>Whether this node has renewed the lease in its current term.</summary>
        public bool WasRenewed { get; set; }

        public bool MayBeRevoked { get; set; }
    }
}
