using System.Collections.Immutable;
using System.Diagnostics.Metrics;

namespace ActorQuorum.Platform.Metrics;

/// <summary>
/// A duration histogram that records even when no metrics listener is attached, so that the node itself can report latency quantiles.
/// Supports one writer at a time.
/// </summary>
internal sealed class DurationHistogram
{
    private readonly long[] _counts = new long[DurationBuckets.Seconds.Length + 1];

    /// <summary>The published histogram, if there is one.</summary>
    public Histogram<double>? Instrument { get; set; }

    /// <summary>The number of durations in each bucket. The last bucket has no upper bound.</summary>
    public ImmutableArray<long> Counts => [.. _counts];

    public void Record(double seconds)
    {
        Instrument?.Record(seconds);
        var bounds = DurationBuckets.Seconds;
        var at = 0;
        while (at < bounds.Length && seconds > bounds[at]) at++;
        _counts[at]++;
    }
}

/// <summary>The bucket boundaries of duration histograms. They cover everything from a fast fsync to the longest client timeout.</summary>
internal static class DurationBuckets
{
    public static ImmutableArray<double> Seconds { get; } =
        [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

    /// <summary>Estimates a quantile, such as 0.99, from bucket counts in the same way as Prometheus.</summary>
    /// <returns>The duration in seconds, or null if nothing was counted.</returns>
    public static double? Quantile(IReadOnlyList<long> counts, double quantile)
    {
        var rank = counts.Sum() * quantile;
        if (rank <= 0) return null;
        double below = 0;
        for (var at = 0; at < Seconds.Length; at++)
        {
            if (below + counts[at] >= rank)
            {
                var lower = at == 0 ? 0 : Seconds[at - 1];
                return lower + ((Seconds[at] - lower) * (rank - below) / counts[at]);
            }

            below += counts[at];
        }

        return Seconds[^1];
    }

    /// <summary>Returns the counts that were added between two readings of a histogram.</summary>
    public static long[] GetAdded(IReadOnlyList<long> earlier, IReadOnlyList<long> later) =>
        [.. earlier.Zip(later, (before, after) => after - before)];

    /// <summary>Returns the counts that were added between two readings, or all counts of the later reading if none were added.</summary>
    public static IReadOnlyList<long> GetRecentOrAll(IReadOnlyList<long> earlier, IReadOnlyList<long> later)
    {
        var added = GetAdded(earlier, later);
        return added.Any(count => count > 0) ? added : later;
    }
}

/// <summary>
/// A sliding window over a <see cref="DurationHistogram"/>: the counts of the last five to ten minutes. Any thread can read it.
/// </summary>
internal sealed class RecentDurations(DurationHistogram histogram)
{
    private static readonly TimeSpan s_period = TimeSpan.FromMinutes(5);

    private volatile IReadOnlyList<long> _older = [];
    private IReadOnlyList<long> _newer = [];
    private TimeSpan _nextAt;

    /// <summary>The recent counts, or all counts if none are recent.</summary>
    public IReadOnlyList<long> Counts => DurationBuckets.GetRecentOrAll(_older, histogram.Counts);

    /// <summary>Advances the window if a period has passed. Call it regularly.</summary>
    public void Advance(TimeSpan now)
    {
        if (now < _nextAt) return;
        _older = _newer;
        (_newer, _nextAt) = (histogram.Counts, now + s_period);
    }
}
