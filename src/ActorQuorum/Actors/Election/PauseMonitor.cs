using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Detects process pauses by measuring how late the clock's ticks reach the <see cref="ElectionActor"/>, for metrics and to explain
/// elections in the log. Whatever delays ticks also delays heartbeats: garbage collection, a busy event loop, or a machine that does not
/// schedule the process.
/// </summary>
/// <param name="tickPeriod">The time between two ticks.</param>
/// <param name="timeout">The election timeout.</param>
/// <param name="getCollectorPauses">Returns the total time for which the garbage collector has paused the process.</param>
/// <param name="loopDelays">The metric that records the delay of each tick.</param>
/// <param name="collectorPauses">The metric that records the garbage collector's pauses between two ticks.</param>
internal sealed class PauseMonitor(
    TimeSpan tickPeriod, TimeSpan timeout, Func<TimeSpan> getCollectorPauses, DurationHistogram loopDelays,
    DurationHistogram collectorPauses)
{
    /// <summary>A pause can explain an election if it took a third of the timeout, and ended within the last four timeouts.</summary>
    private const int TimeoutDivisor = 3;
    private const int RecentTimeouts = 4;

    private (TimeSpan At, TimeSpan CollectorPauses)? _lastTick;
    private Pause _longestRecent;

    public void OnTick(TimeSpan now)
    {
        var total = getCollectorPauses();
        if (Measure(now, total) is { } pause)
        {
            loopDelays.Record(pause.Length.TotalSeconds);
            if (pause.InCollector > TimeSpan.Zero) collectorPauses.Record(pause.InCollector.TotalSeconds);
            _longestRecent = ChooseLonger(pause);
        }

        _lastTick = (now, total);
    }

    /// <summary>Names a recent pause that was long enough to cause an election. Returns null if there was none.</summary>
    public string? Describe(TimeSpan now)
    {
        // Include the delay since the last tick, because the tick that would record a pause is still queued behind the messages that
        // arrived during it.
        if (Measure(now, getCollectorPauses()) is not { } current) return null;
        var (_, length, inCollector) = ChooseLonger(current);
        if (length < timeout / TimeoutDivisor) return null;
        return $"this node paused for {length.TotalMilliseconds:F0} ms, " + (2 * inCollector >= length
            ? "mostly for garbage collection"
            : $"with {inCollector.TotalMilliseconds:F0} ms of garbage collection: the machine or the event loop was busy");
    }

    private Pause ChooseLonger(Pause latest) =>
        _longestRecent.Length > latest.Length && latest.EndedAt - _longestRecent.EndedAt < RecentTimeouts * timeout
            ? _longestRecent
            : latest;

    private Pause? Measure(TimeSpan now, TimeSpan totalCollectorPauses) => _lastTick is var (at, before)
        ? new(now, TimeSpan.FromTicks(Math.Max(0, (now - at - tickPeriod).Ticks)), totalCollectorPauses - before)
        : null;

    private readonly record struct Pause(TimeSpan EndedAt, TimeSpan Length, TimeSpan InCollector);
}
