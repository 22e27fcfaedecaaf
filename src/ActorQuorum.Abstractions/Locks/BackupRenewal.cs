using ActorQuorum.Scheduling;

namespace ActorQuorum.Locks;

/// <summary>
/// Renews a lease from a thread of its own, but only while the usual renewal is overdue because the thread pool is busy. A lease says that
/// its holder can work, so this ends when the pool has stopped completing work for too long.
/// </summary>
internal sealed class BackupRenewal : IDisposable
{
    /// <summary>A request needs the pool about ten times, so a pool that takes this long for one item is too slow.</summary>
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
    /// <param name="maxStall">For how long the lease is renewed while the pool completes no work.</param>
    /// <param name="renew">Makes one attempt, and reports its result. If it succeeds, it calls <see cref="StepInAfter"/>.</param>
    public BackupRenewal(TimeProvider urgentTime, TimeSpan maxStall, Action<Action<bool>> renew)
    {
        _renew = renew;
        _time = urgentTime;
        _maxStall = maxStall;
        OnPoolRenewed();
        _overdue = urgentTime.CreateTimer(_ => TestPool(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _poolTested = urgentTime.CreateTimer(_ => StepIn(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The pool is measured first, because that starts its sampling long before the result matters.</summary>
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
