namespace ActorQuorum.Scheduling;

/// <summary>
/// Records when something last happened, on the clock of <see cref="Scheduler.Time"/>. Any thread may read it or call
/// <see cref="SetToNow"/>, which changes it in place, so a field that is set again must not be <c>readonly</c>.
/// </summary>
internal struct MonotonicTimestamp
{
    /// <summary>Zero until the timestamp is set.</summary>
    private long _value;

    public static MonotonicTimestamp Now => new() { _value = Scheduler.Time.GetTimestamp() };

    /// <summary>The time since the timestamp was set, or since the clock's origin if it never was.</summary>
    public TimeSpan Elapsed => Scheduler.Time.GetElapsedTime(Volatile.Read(ref _value));

    public void SetToNow() => Volatile.Write(ref _value, Scheduler.Time.GetTimestamp());

    /// <summary>Whether the timestamp was set, and less than <paramref name="period"/> ago.</summary>
    public bool IsWithin(TimeSpan period) => Volatile.Read(ref _value) != 0 && Elapsed < period;
}
