namespace ActorQuorum.Voting.Discovery;

/// <summary>
/// Schedules a node's announcements. The first is sent immediately, and the interval then doubles up to a maximum. A connected node
/// keeps announcing at the maximum interval, because datagrams can be lost and partitions can heal.
/// </summary>
internal sealed class AnnouncementSchedule(TimeSpan firstPause, TimeSpan maxPause, ulong seed)
{
    private ulong _random = seed | 1;
    private TimeSpan _pause;
    private TimeSpan _due;

    /// <summary>Returns whether an announcement is due and, if so, schedules the next one.</summary>
    public bool IsDue(TimeSpan now, bool isConnected)
    {
        if (now < _due) return false;
        _pause = isConnected ? maxPause : TimeSpan.FromTicks(Math.Clamp(_pause.Ticks * 2, firstPause.Ticks, maxPause.Ticks));

        // Add up to 10% jitter, so that nodes that started together do not send at the same time.
        _due = now + _pause + (_pause / 10 * NextDouble());
        return true;
    }

    public void ResetBackoff(TimeSpan now)
    {
        _pause = TimeSpan.Zero;
        if (now + firstPause < _due) _due = now + firstPause;
    }

    /// <summary>Returns a number from 0 to 1. Uses Marsaglia's xorshift, so that simulations are deterministic.</summary>
    private double NextDouble()
    {
        _random ^= _random << 13;
        _random ^= _random >> 7;
        _random ^= _random << 17;
        return (_random >> 11) / (double)(1UL << 53);
    }
}
