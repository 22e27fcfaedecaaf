using ActorQuorum.Scheduling;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Node.Checks;

/// <summary>
/// Makes a leader transfer its leadership when the .NET thread pool has been starved for too long. The node's actors do not need the pool,
/// so it would otherwise stay the leader indefinitely while the application's leader-only work is stuck. A timer that does not use the pool
/// queues probe work items and counts those that have not run in time.
/// </summary>
internal sealed class ThreadPoolStallMonitor : IDisposable
{
    private const int ProbesPerStall = 15;

    private readonly ITimer _timer;
    private long _latestProbe;
    private long _lastCompletedProbe;

    /// <summary>Starts monitoring.</summary>
    /// <param name="maxStall">How long the pool may go without running a probe promptly or completing other work.</param>
    /// <param name="isLeader">
    /// Whether this node is the leader. Only time spent as the leader counts toward a stall, so that the leadership does not move in rapid
    /// circles when all nodes are stalled.
    /// </param>
    /// <param name="transferLeadership">
    /// Transfers the leadership. It is called repeatedly, not on the pool, until this node no longer leads.
    /// </param>
    /// <param name="logger">Gets one warning for each stall.</param>
    public ThreadPoolStallMonitor(TimeSpan maxStall, Func<bool> isLeader, Action transferLeadership, ILogger logger)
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
            var probe = Interlocked.Increment(ref _latestProbe);

            // isStalled: the previous probe did not run in time, and the pool has completed no other work for maxStall. isHung (below): in
            // addition, none of the probes of the last maxStall ran in time. A follower marks its probes as run without queuing them.
            var isStalled = probe - Volatile.Read(ref _lastCompletedProbe) > 1 && PoolProgress.MeasureStall() > maxStall;
            if (isLeader()) ThreadPool.UnsafeQueueUserWorkItem(OnRun, probe, preferLocal: false);
            else OnRun(probe);
            var isHung = isStalled && probe - Volatile.Read(ref _lastCompletedProbe) > ProbesPerStall;
            if (isHung) transferLeadership();
            if (isHung && !wasHung) UrgentThreads.Run(Warn);
            wasHung = isHung;
            _timer!.Change(period, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();

    /// <summary>Records that a probe has run, unless it ran so late that the next one has already been queued.</summary>
    private void OnRun(long probe)
    {
        if (probe == Volatile.Read(ref _latestProbe)) Volatile.Write(ref _lastCompletedProbe, probe);
    }
}
