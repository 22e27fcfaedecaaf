using System.Collections.Immutable;
using System.Diagnostics.Metrics;

namespace ActorQuorum.Platform.Metrics;

/// <summary>A duration histogram that records even when no metrics listener is attached. Supports one writer at a time.</summary>
internal sealed class DurationTally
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
