using ActorQuorum.StateMachine.Leases;

namespace ActorQuorum.BackgroundTasks.Leases;

/// <summary>
/// Lease checkpointing, as in etcd: decides when the leader writes the remaining TTL of idle leases to the log, and when it erases a
/// checkpoint because the lease was renewed. A new leader restarts all lease timers, so without checkpoints a lease would never expire
/// while leaders change more often than its TTL. Used by <see cref="LeaseManager"/>.
/// </summary>
internal sealed class LeaseCheckpointer
{
    private const int LeasesPerCommand = 1000;

    /// <summary>The interval between scans for idle leases is the time since the election, divided by this number.</summary>
    private const int ScanIntervalDivisor = 4;

    /// <summary>
    /// Each idle lease that a scan finds delays the next scan by at least this time. Otherwise a young leader would rewrite all idle leases
    /// every second, and granting a lease would cost more the more leases exist.
    /// </summary>
    private static readonly TimeSpan s_intervalPerLease = TimeSpan.FromMicroseconds(100);

    private static readonly TimeSpan s_minScanInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxScanInterval = TimeSpan.FromMinutes(1);

    private readonly Queue<long> _idle = [];
    private readonly SortedSet<long> _renewed = [];
    private List<LeaseTime> _proposed = [];
    private TimeSpan _leaderSince;
    private TimeSpan _lastScanAt;
    private int _lastIdleCount;

    public void Restart(TimeSpan now)
    {
        _idle.Clear();
        _renewed.Clear();
        _lastIdleCount = 0;
        (_proposed, _leaderSince, _lastScanAt) = ([], now, now);
    }

    /// <summary>
    /// Queues the erasure of a renewed lease's checkpoint. The keep-alive waits for the erasure and repeats this call meanwhile, so the
    /// erasure is retried if its command is rejected.
    /// </summary>
    public void Erase(long id) => _renewed.Add(id);

    /// <summary>Drops the queued erasures that applied log entries have already made.</summary>
    public void Apply(LeaseChanges changes)
    {
        if (_renewed.Count == 0) return;
        foreach (var change in changes.Changes)
            if (change.RemainingMilliseconds == 0)
                _renewed.Remove(change.Id);
    }

    /// <summary>
    /// Returns the next checkpoint command, or null. Call this method only after the previous command was applied or rejected.
    /// </summary>
    /// <param name="clock">The deadlines of the leases.</param>
    /// <param name="now">The monotonic time.</param>
    /// <param name="mayCheckpoint">Whether new checkpoints may be written. Erasures are always allowed.</param>
    public ReadOnlyMemory<byte>? TakeCommand(LeaseClock clock, TimeSpan now, bool mayCheckpoint)
    {
        if (!mayCheckpoint) _idle.Clear();
        else if (_idle.Count == 0) ScanForIdleLeases(clock, now);
        if (_renewed.Count == 0 && _idle.Count == 0) return null;

        // A remaining time of zero erases the lease's checkpoint.
        var times = _proposed = [.. _renewed.Take(LeasesPerCommand).Select(id => new LeaseTime(id, 0))];

        // A command contains either erasures or new checkpoints, never both. If it erased and rewrote the checkpoint of one lease, a
        // keep-alive could be acknowledged after the erasure, and then be undone by the new checkpoint.
        if (times.Count > 0) _renewed.ExceptWith(times.Select(time => time.Id));
        else AddIdleCheckpoints(clock, times, now);
        return times.Count > 0 ? LeaseRequests.RecordTimes(times) : default(ReadOnlyMemory<byte>?);
    }

    /// <summary>
    /// Cancels the checkpoints of the last command, which was rejected, so that keep-alives do not wait for those checkpoints to be erased.
    /// </summary>
    public void OnRejected(LeaseClock clock)
    {
        foreach (var time in _proposed) clock.CancelRecording(time.Id);
    }

    private void AddIdleCheckpoints(LeaseClock clock, List<LeaseTime> times, TimeSpan now)
    {
        for (var count = 0; count < LeasesPerCommand && _idle.TryDequeue(out var id); count++)
            if (clock.BeginRecording(id, now) is { } time)
                times.Add(time);
    }

    /// <summary>
    /// Queues the idle leases if a scan is due. A new leader scans often and a stable leader rarely, so that even short terms make progress
    /// and a stable cluster writes little.
    /// </summary>
    private void ScanForIdleLeases(LeaseClock clock, TimeSpan now)
    {
        var tenure = _lastScanAt - _leaderSince;
        var ticks = Math.Max(tenure.Ticks / ScanIntervalDivisor, _lastIdleCount * s_intervalPerLease.Ticks);
        var interval = TimeSpan.FromTicks(Math.Clamp(ticks, s_minScanInterval.Ticks, s_maxScanInterval.Ticks));
        if (now - _lastScanAt < interval) return;
        _lastScanAt = now;
        foreach (var id in clock.FindIdle(now, interval / 2).Order()) _idle.Enqueue(id);
        _lastIdleCount = _idle.Count;
    }
}
