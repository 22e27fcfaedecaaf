using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>
/// The fallback with which <see cref="RenewedLease"/> survives thread pool starvation: it sends keep-alives from a dedicated thread while
/// the regular keep-alive, which runs on the pool, is overdue.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>When the regular keep-alive is overdue, queue a probe work item on the pool.</item>
/// <item>If the probe runs within 20 ms, the pool is not the cause, so only check again later.</item>
/// <item>Otherwise, send a keep-alive without using the pool.</item>
/// </list>
/// A lease signals that its holder can still work, so the lease stops using this fallback when <see cref="IsPoolStalled"/> is true.
/// </remarks>
internal sealed class FallbackLeaseRenewal : IDisposable
{
    /// <summary>
    /// A request runs about ten work items on the pool, so a pool that delays each item by this much is too slow for keep-alives.
    /// </summary>
    private static readonly TimeSpan s_maxPoolDelay = TimeSpan.FromMilliseconds(20);

    private readonly Action<Action<bool>> _renew;
    private readonly ITimer _overdueTimer;
    private readonly ITimer _probeTimeout;
    private readonly Backoff _backoff = Backoff.Quick();
    private readonly PoolProbe _probe;
    private readonly TimeSpan _maxStall;

    /// <param name="urgentTime">A clock whose timers need no pool thread.</param>
    /// <param name="maxStall">How long a probe may wait for the pool before the lease is no longer kept alive.</param>
    /// <param name="renew">
    /// Sends one keep-alive and reports whether it succeeded. On success, it must also call <see cref="ScheduleAfter"/>.
    /// </param>
    public FallbackLeaseRenewal(TimeProvider urgentTime, TimeSpan maxStall, Action<Action<bool>> renew)
    {
        _renew = renew;
        _probe = new(urgentTime);
        _maxStall = maxStall;
        _overdueTimer = urgentTime.CreateTimer(_ => ProbePool(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _probeTimeout = urgentTime.CreateTimer(_ => RenewIfPoolIsStarved(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public bool IsPoolStalled => _probe.LongestWait > _maxStall;

    public void ScheduleAfter(TimeSpan delay) => _overdueTimer.Change(delay, Timeout.InfiniteTimeSpan);

    public void Dispose()
    {
        _overdueTimer.Dispose();
        _probeTimeout.Dispose();
    }

    private void ProbePool()
    {
        _probe.QueueItem();
        _probeTimeout.Change(s_maxPoolDelay, Timeout.InfiniteTimeSpan);
    }

    private void RenewIfPoolIsStarved()
    {
        // If the probe ran in time, the pool works, so only schedule another check.
        if (_probe.IsWaiting) _renew(OnAttempted);
        else OnAttempted(isRenewed: false);
    }

    private void OnAttempted(bool isRenewed)
    {
        if (isRenewed) _backoff.Reset();
        else ScheduleAfter(_backoff.Next());
    }
}
