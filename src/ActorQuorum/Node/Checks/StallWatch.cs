using ActorQuorum.Scheduling;
using Microsoft.Extensions.Logging;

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

    /// <param name="maxStall">The time in which the pool has neither run a probe promptly nor completed other work.</param>
    /// <param name="isLeader">Only the time as the leader counts, so nodes that all hang do not keep handing over.</param>
    /// <param name="handOver">Is called without the pool, until this node no longer leads.</param>
    /// <param name="logger">Gets one warning for each stall.</param>
    public StallWatch(TimeSpan maxStall, Func<bool> isLeader, Action handOver, ILogger logger)
    {
        var period = maxStall / ProbesPerStall;
        var wasHung = false;
        _timer = UrgentTime.Instance.CreateTimer(_ => Probe(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Probe();

        void Warn() => logger.LogWarning(
            "This node is transferring its leadership, because the thread pool is blocked and has made no progress for {Seconds} s",
            maxStall.TotalSeconds);

        void Probe()
        {
            var probe = Interlocked.Increment(ref _probe);
            var isStalled = probe - Volatile.Read(ref _lastAnswered) > 1 && PoolProgress.MeasureStall() > maxStall;
            if (isLeader()) ThreadPool.UnsafeQueueUserWorkItem(OnRun, probe, preferLocal: false);
            else OnRun(probe);
            var isHung = isStalled && probe - Volatile.Read(ref _lastAnswered) > ProbesPerStall;
            if (isHung) handOver();
            if (isHung && !wasHung) UrgentThreads.Run(Warn);
            wasHung = isHung;
            _timer!.Change(period, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void OnRun(long probe)
    {
        if (probe == Volatile.Read(ref _probe)) Volatile.Write(ref _lastAnswered, probe);
    }
}
