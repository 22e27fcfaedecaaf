namespace ActorQuorum.Actors.Shared;

/// <summary>The messages of the <see cref="ClockActor"/>: timer events, and acknowledgements of the ticks that it has sent.</summary>
internal enum ClockMessage
{
    TimerFired,

    /// <summary>The timer has fired after skipping one or more events, because the node was idle.</summary>
    TimerFiredAfterIdle,

    ElectionTicked,

    NodeTicked,
}
