namespace ActorQuorum.Scheduling;

/// <summary>The pauses between attempts. They double up to a limit. Jitter keeps clients from retrying together.</summary>
internal sealed class Backoff(TimeSpan first, TimeSpan max)
{
    private TimeSpan _ceiling;

    /// <summary>Between the attempts of one request, and between renewals of a lease, whose time is running out.</summary>
    public static Backoff Quick() => new(TimeSpan.FromMilliseconds(20), TimeSpan.FromMilliseconds(250));

    /// <summary>For work in the background, after a request has failed despite its own attempts.</summary>
    public static Backoff Patient() => new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1));

    /// <summary>Returns a pause between half of the current ceiling and all of it.</summary>
    public TimeSpan Next()
    {
        _ceiling = TimeSpan.FromTicks(Math.Clamp(2 * _ceiling.Ticks, first.Ticks, max.Ticks));
        return _ceiling - TimeSpan.FromTicks((long)(Scheduler.NewId() % (ulong)(_ceiling.Ticks / 2)));
    }

    /// <summary>Call this after a success.</summary>
    public void Reset() => _ceiling = TimeSpan.Zero;

    /// <summary>Waits for the next pause. A cancellation ends the wait without an exception.</summary>
    public async Task PauseAsync(CancellationToken stop) =>
        await Task.Delay(Next(), Scheduler.Time, stop).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
}
