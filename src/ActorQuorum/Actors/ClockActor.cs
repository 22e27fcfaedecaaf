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
/// The node's only source of time. At most one tick waits in a mailbox, behind all earlier messages. A node that was busy or paused
/// therefore handles its leader's messages before it learns that time has passed.
/// </summary>
internal sealed class ClockActor(NodeContext context) : TurnActor(context.Environment, int.MaxValue)
{
    /// <summary>
    /// Request deadlines are seconds long, so one check per heartbeat is enough. Fewer ticks let an idle node sleep longer.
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
