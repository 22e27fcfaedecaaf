using ActorQuorum.Scheduling;

namespace ActorQuorum.Locks;

/// <summary>Renews a lease from a thread of its own, but only while the usual renewal is overdue because the thread pool is busy.</summary>
internal sealed class BackupRenewal : IDisposable
{
    /// <summary>A request needs the pool about ten times, so a pool that takes this long for one item is too slow.</summary>
    private static readonly TimeSpan s_maxPoolDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(200);

    private readonly Func<bool> _tryRenew;
    private readonly ITimer _timer;

    /// <param name="tryRenew">Blocks for one attempt. If it succeeds, it calls <see cref="StepInAfter"/>.</param>
    public BackupRenewal(Func<bool> tryRenew)
    {
        _tryRenew = tryRenew;
        _timer = UrgentTime.Instance.CreateTimer(_ => StepIn(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public void StepInAfter(TimeSpan delay) => _timer.Change(delay, Timeout.InfiniteTimeSpan);

    public void Dispose() => _timer.Dispose();

    private static bool IsPoolBusy()
    {
        var ran = new TaskCompletionSource();
        ThreadPool.UnsafeQueueUserWorkItem(static ran => ran.SetResult(), ran, preferLocal: false);
        return !ran.Task.Wait(s_maxPoolDelay);
    }

    private void StepIn()
    {
        if (!IsPoolBusy() || !_tryRenew()) StepInAfter(s_retryPause);
    }
}
