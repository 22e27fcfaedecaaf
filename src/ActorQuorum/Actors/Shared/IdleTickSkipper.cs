using ActorQuorum.Configuration;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors.Shared;

/// <summary>
/// Forwards timer events to the <see cref="ClockActor"/>, and saves CPU time by skipping the events before the Raft core's next deadline.
/// </summary>
/// <remarks>
/// New work does not wake the timer, so the gap between two events is kept short. Only the timer's thread uses this class.
/// </remarks>
internal sealed class IdleTickSkipper(
    ActorHost host, ReplicaView replica, ElectionOptions electionOptions, PendingRequests pending) : ISkipsTicks
{
    /// <summary>
    /// The longest gap between events. It is well below half an election timeout, which the Raft core would treat as a process pause.
    /// </summary>
    private readonly TimeSpan _maxGap =
        TimeSpan.FromTicks(Math.Min(electionOptions.Timeout.Ticks / 4, 2 * electionOptions.Heartbeat.Ticks));

    private readonly TimeSpan _heartbeat = electionOptions.Heartbeat;
    private long _lastIndex;
    private int _skipped;

    public TimeSpan Period { get; } = electionOptions.Heartbeat / ClockActor.TicksPerHeartbeat;

    /// <summary>Returns how many ticks can be skipped without missing the deadline or exceeding <paramref name="maxGap"/>.</summary>
    public static int CountSkippableTicks(TimeSpan untilDeadline, TimeSpan period, TimeSpan maxGap) =>
        (int)Math.Max(0, Math.Min(untilDeadline.Ticks / period.Ticks, (maxGap.Ticks / period.Ticks) - 1));

    public void OnTimer()
    {
        ThreadPoolSizer.Process?.Tick();
        host.SkippedTime += _skipped * Period;
        host.Clock.Tell(_skipped > 0 ? ClockMessage.TimerFiredAfterIdle : ClockMessage.TimerFired);
    }

    public int CountNeedlessTicks()
    {
        var core = replica.Core;
        var isIdle = core.LastIndex == _lastIndex && pending.Count == 0 && !host.IsStorageBusy && !host.IsMaintenanceBusy;
        _lastIndex = core.LastIndex;

        // The other actors need a tick in each heartbeat interval while they have work.
        var maxGap = isIdle || _maxGap < _heartbeat ? _maxGap : _heartbeat;
        _skipped = core.Leader.IsNone ? 0 : CountSkippableTicks(host.CoreDueAt - host.Now, Period, maxGap);
        return _skipped;
    }
}
