namespace ActorQuorum.Actors.Election.Priorities;

/// <summary>
/// Follows a rising index with a delay of one to two periods. Whatever has not reached the delayed index is behind. Under load, a
/// comparison with the current index would always fail.
/// </summary>
internal sealed class TrailingIndex(TimeSpan period, long first)
{
    private long _next = first;
    private TimeSpan _nextAt;

    public long Value { get; private set; } = first;

    public void Follow(long index, TimeSpan now)
    {
        if (now >= _nextAt) (Value, _next, _nextAt) = (_next, index, now + period);
    }
}
