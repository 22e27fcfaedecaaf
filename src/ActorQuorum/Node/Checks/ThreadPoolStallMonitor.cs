using ActorQuorum.Scheduling;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Node.Checks;

/// <summary>
/// Makes a leader transfer its leadership when the .NET thread pool has been starved for too long. The node's actors do not need the pool,
/// so it would otherwise stay the leader indefinitely while the application's leader-only work is stuck. A timer that does not use the pool
/// queues probe work items, and checks how long they wait.
/// </summary>
internal sealed class ThreadPoolStallMonitor : IDisposable
{
    private const int ProbesPerStall = 15;

    private readonly ITimer _timer;

    /// <summary>Starts monitoring.</summary>
    /// <param name="maxStall">How long a probe may wait for the pool.</param>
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
        var time = Scheduler.GetUrgent(Scheduler.Time)!;
        var probe = new PoolProbe(time);
        var wasStalled = false;
        _timer = time.CreateTimer(_ => Probe(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Probe();

        void Warn() => logger.LogWarning(
            "This node is transferring its leadership, because the thread pool has not started a work item within {Seconds} s",
            maxStall.TotalSeconds);

        void Probe()
        {
            if (isLeader()) probe.QueueItem();
            else probe = new(time);
            var isStalled = probe.LongestWait > maxStall;
            if (isStalled) transferLeadership();
            if (isStalled && !wasStalled) UrgentThreads.Run(Warn);
            wasStalled = isStalled;
            _timer!.Change(period, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();
}
