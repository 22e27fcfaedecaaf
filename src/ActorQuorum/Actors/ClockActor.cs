using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Messages;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <summary>
/// Turns timer events into ticks for the <see cref="ElectionActor"/> and the <see cref="NodeActor"/>, and for the storage and maintenance
/// actors while they are busy.
/// </summary>
/// <remarks>
/// The ElectionActor and the NodeActor get no new tick until they have acknowledged the previous one, and a tick is queued behind earlier
/// messages. After a process pause, a node therefore handles the leader's queued messages before it checks its election timeout.
/// </remarks>
internal sealed class ClockActor(ActorHost host) : TurnActor(host, int.MaxValue)
{
    /// <summary>Clock ticks per heartbeat interval. More would make election deadlines more precise, but wake an idle node more.</summary>
    public const int TicksPerHeartbeat = 2;

    /// <summary>
    /// Timer events per NodeActor tick, which gives one tick per heartbeat interval. That is often enough for request deadlines, and
    /// lets an idle node sleep longer.
    /// </summary>
    private const int TicksPerNodeTick = 2;

    private int _timerEvents;
    private bool _isElectionTickPending;
    private bool _isNodeTickPending;

    protected override void Handle(object message)
    {
        switch (message)
        {
            case ClockMessage.TimerFired: OnTimer(); break;
            case ClockMessage.TimerFiredAfterIdle:
                // Make this event also tick the NodeActor, whose tick may have been among the skipped ones.
                _timerEvents = TicksPerNodeTick - 1;
                OnTimer();
                break;
            case ClockMessage.ElectionTicked: _isElectionTickPending = false; break;
            case ClockMessage.NodeTicked: _isNodeTickPending = false; break;
            default: Unhandled(message); break;
        }
    }

    private void OnTimer()
    {
        if (!_isElectionTickPending)
        {
            _isElectionTickPending = true;
            Host.Election.Tell(Tick.Instance);
        }

        if (++_timerEvents % TicksPerNodeTick != 0) return;
        if (!_isNodeTickPending)
        {
            _isNodeTickPending = true;
            Host.Node.Tell(NodeTick.Instance);
        }

        if (Host.IsStorageBusy)
        {
            Host.IsStorageBusy = false;
            Host.Storage.Tell(NodeTick.Instance);
        }

        if (Host.IsMaintenanceBusy || Host.Now >= Host.MaintenanceDueAt)
        {
            Host.IsMaintenanceBusy = false;
            Host.Maintenance.Tell(NodeTick.Instance);
        }
    }
}
