namespace ActorQuorum.Replicas;

/// <summary>Limits a recurring action, such as a background task's check, to once per period. It is not thread-safe.</summary>
internal sealed class Throttle(TimeSpan period)
{
    private TimeSpan _nextAt;

    /// <summary>Returns true, and starts a new period, on the first call and whenever the last period has ended.</summary>
    public bool Allows(TimeSpan now)
    {
        if (now < _nextAt) return false;
        _nextAt = now + period;
        return true;
    }
}
