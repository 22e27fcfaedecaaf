using ActorQuorum.Scheduling;

namespace ActorQuorum.Node.Checks;

/// <summary>
/// Makes a leader hand over when its thread pool has hung for too long. Its actors need no pool, so it would lead for good, while the
/// program's work for the leader stands still.
/// </summary>
internal sealed class StallWatch : IDisposable
{
    private const int ProbesPerStall = 15;

    private readonly ITimer _timer;
    private long _probe;
    private long _lastAnswered;

    /// <param name="maxStall">The time in which no probe has run before the next one was due.</param>
    /// <param name="isLeader">Only the time as the leader counts, so nodes that all hang do not keep handing over.</param>
    /// <param name="handOver">Is called without the pool, until this node no longer leads.</param>
    public StallWatch(TimeSpan maxStall, Func<bool> isLeader, Action handOver)
    {
        var period = maxStall / ProbesPerStall;
        _timer = UrgentTime.Instance.CreateTimer(_ => Probe(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Probe();

        void Probe()
        {
            var probe = Interlocked.Increment(ref _probe);
            if (isLeader()) ThreadPool.UnsafeQueueUserWorkItem(OnRun, probe, preferLocal: false);
            else OnRun(probe);
            if (probe - Volatile.Read(ref _lastAnswered) > ProbesPerStall) handOver();
            _timer!.Change(period, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void OnRun(long probe)
    {
        if (probe == Volatile.Read(ref _probe)) Volatile.Write(ref _lastAnswered, probe);
    }
}
