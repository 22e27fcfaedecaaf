using ActorQuorum.Scheduling;

namespace ActorQuorum.Locks;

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
/// A lease signals that its holder can still work, so the lease stops using this fallback when <see cref="IsPoolHung"/> is true.
/// </remarks>
internal sealed class BackupRenewal : IDisposable
{
    /// <summary>
    /// A request runs about ten work items on the pool, so a pool that delays each item by this much is too slow for keep-alives.
    /// </summary>
    private static readonly TimeSpan s_maxPoolDelay = TimeSpan.FromMilliseconds(20);

    private readonly Action<Action<bool>> _renew;
    private readonly ITimer _overdue;
    private readonly ITimer _poolTested;
    private readonly Backoff _pauses = Backoff.Quick();
    private readonly TimeProvider _time;
    private readonly TimeSpan _maxStall;
    private volatile PoolTest? _test;
    private long _poolRenewedAt;

    /// <param name="urgentTime">A clock whose timers need no pool thread.</param>
    /// <param name="maxStall">How long the lease is kept alive while the pool completes no work.</param>
    /// <param name="renew">
    /// Sends one keep-alive and reports whether it succeeded. On success, it must also call <see cref="StepInAfter"/>.
    /// </param>
    public BackupRenewal(TimeProvider urgentTime, TimeSpan maxStall, Action<Action<bool>> renew)
    {
        _renew = renew;
        _time = urgentTime;
        _maxStall = maxStall;
        OnPoolRenewed();
        _overdue = urgentTime.CreateTimer(_ => TestPool(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _poolTested = urgentTime.CreateTimer(_ => StepIn(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Whether the pool has neither completed work nor renewed the lease for longer than the stall limit. The stall is measured first,
    /// because measuring starts the sampling, which must begin long before its result is needed.
    /// </summary>
    public bool IsPoolHung() =>
        Scheduler.MeasurePoolStall() > _maxStall && _time.GetElapsedTime(Volatile.Read(ref _poolRenewedAt)) > _maxStall;

    public void OnPoolRenewed() => Volatile.Write(ref _poolRenewedAt, _time.GetTimestamp());

    public void StepInAfter(TimeSpan delay) => _overdue.Change(delay, Timeout.InfiniteTimeSpan);

    public void Dispose()
    {
        _overdue.Dispose();
        _poolTested.Dispose();
    }

    private void TestPool()
    {
        Scheduler.Queue(_test = new());
        _poolTested.Change(s_maxPoolDelay, Timeout.InfiniteTimeSpan);
    }

    private void StepIn()
    {
        if (_test!.HasRun) OnAttempted(isRenewed: false);
        else _renew(OnAttempted);
    }

    private void OnAttempted(bool isRenewed)
    {
        if (isRenewed) _pauses.Reset();
        else StepInAfter(_pauses.Next());
    }

    private sealed class PoolTest : IThreadPoolWorkItem
    {
        private volatile bool _hasRun;

        public bool HasRun => _hasRun;

        public void Execute() => _hasRun = true;
    }
}
