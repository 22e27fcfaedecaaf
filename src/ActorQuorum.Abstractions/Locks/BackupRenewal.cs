using ActorQuorum.Scheduling;

namespace ActorQuorum.Locks;

/// <summary>Renews a lease from a thread of its own, but only while the usual renewal is overdue because the thread pool is busy.</summary>
internal sealed class BackupRenewal : IDisposable
{
    /// <summary>A request needs the pool about ten times, so a pool that takes this long for one item is too slow.</summary>
    private static readonly TimeSpan s_maxPoolDelay = TimeSpan.FromMilliseconds(20);

    private readonly Action<Action<bool>> _renew;
    private readonly ITimer _overdue;
    private readonly ITimer _poolTested;
    private readonly Backoff _pauses = Backoff.Quick();
    private volatile PoolTest? _test;

    /// <param name="urgentTime">A clock whose timers need no pool thread.</param>
    /// <param name="renew">Makes one attempt, and reports its result. If it succeeds, it calls <see cref="StepInAfter"/>.</param>
    public BackupRenewal(TimeProvider urgentTime, Action<Action<bool>> renew)
    {
        _renew = renew;
        _overdue = urgentTime.CreateTimer(_ => TestPool(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _poolTested = urgentTime.CreateTimer(_ => StepIn(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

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
