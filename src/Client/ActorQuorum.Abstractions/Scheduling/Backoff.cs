namespace ActorQuorum.Scheduling;

/// <summary>
/// Exponential backoff with jitter. The delay between attempts doubles up to a limit, and the jitter keeps clients from retrying in step.
/// </summary>
internal sealed class Backoff(TimeSpan first, TimeSpan max)
{
    private TimeSpan _ceiling;

    /// <summary>Short delays, for the retries of a single request and for lease keep-alives, which have a deadline.</summary>
    public static Backoff Quick() => new(TimeSpan.FromMilliseconds(20), TimeSpan.FromMilliseconds(250));

    /// <summary>Longer delays, for background work whose request has failed despite its own retries.</summary>
    public static Backoff Patient() => new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1));

    /// <summary>Doubles the ceiling, and returns a random delay between half the ceiling and the ceiling.</summary>
    public TimeSpan Next()
    {
        _ceiling = TimeSpan.FromTicks(Math.Clamp(2 * _ceiling.Ticks, first.Ticks, max.Ticks));
        return _ceiling - TimeSpan.FromTicks((long)(Scheduler.NewId() % (ulong)(_ceiling.Ticks / 2)));
    }

    /// <summary>Call this after a success.</summary>
    public void Reset() => _ceiling = TimeSpan.Zero;

    /// <summary>Waits for the next delay, and throws if the wait is cancelled.</summary>
    public Task DelayAsync(CancellationToken cancellationToken = default) => Task.Delay(Next(), Scheduler.Time, cancellationToken);

    /// <summary>Waits for the next delay. Cancellation ends the wait without an exception.</summary>
    public async Task PauseAsync(CancellationToken stop) => await DelayAsync(stop).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
}
