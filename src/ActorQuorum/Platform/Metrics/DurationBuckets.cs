using System.Collections.Immutable;

namespace ActorQuorum.Platform.Metrics;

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
}
