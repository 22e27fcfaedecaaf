using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Calls;

/// <summary>The pauses between a client's attempts. They double up to a limit. Jitter keeps clients from retrying together.</summary>
internal struct Backoff
{
    private static readonly TimeSpan s_first = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_max = TimeSpan.FromMilliseconds(250);

    private TimeSpan _ceiling;

    /// <summary>Returns a pause between half of the current ceiling and all of it.</summary>
    public TimeSpan Next()
    {
        _ceiling = TimeSpan.FromTicks(Math.Clamp(2 * _ceiling.Ticks, s_first.Ticks, s_max.Ticks));
        return _ceiling - TimeSpan.FromTicks((long)(Scheduler.NewId() % (ulong)(_ceiling.Ticks / 2)));
    }
}
