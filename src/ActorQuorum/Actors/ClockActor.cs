using ActorQuorum.Actors.Startup;
using ActorQuorum.Core.Raft;
using Akka.Actor;

namespace ActorQuorum.Actors;

internal enum ClockMessage
{
    TimerFired,

    ElectionTicked,

    NodeTicked,
}

/// <summary>
/// Sends ticks to the ElectionActor and the NodeActor. Each has at most one pending tick, which is queued behind earlier messages. A
/// node that was busy or paused therefore handles the leader's messages before it checks its election timeout.
/// </summary>
internal sealed class ClockActor(NodeContext context) : TurnActor(context.Environment, int.MaxValue)
{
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
            context.Election.Tell(Tick.Instance);
        }

        if (++_timerEvents % TicksPerNodeTick == 0 && !_isNodeTickPending)
        {
            _isNodeTickPending = true;
            context.Node.Tell(NodeTick.Instance);
        }
    }
}
