using HdrHistogram;

namespace ActorQuorum.Cli.Bench;

/// <summary>
/// The latency histogram of <c>aq bench</c>, built on HdrHistogram. Percentiles are accurate to one percent, and the mean and the maximum
/// are exact. Only one thread may record. Other threads may read concurrently, but can see slightly stale values.
/// </summary>
internal sealed class LatencyHistogram
{
    private const long HighestMicroseconds = TimeSpan.MicrosecondsPerDay;

    private readonly LongHistogram _counts = new(HighestMicroseconds, numberOfSignificantValueDigits: 2);
    private double _sumMicroseconds;

    public long Count => _counts.TotalCount;

    public long MaxMicroseconds { get; private set; }

    public double MeanMicroseconds => Count == 0 ? 0 : _sumMicroseconds / Count;

    public void Record(long microseconds)
    {
        var value = Math.Clamp(microseconds, 0, HighestMicroseconds);
        _counts.RecordValue(value);
        _sumMicroseconds += value;
        MaxMicroseconds = Math.Max(MaxMicroseconds, value);
    }

    public void Add(LatencyHistogram other)
    {
        _counts.Add(other._counts);
        _sumMicroseconds += other._sumMicroseconds;
        MaxMicroseconds = Math.Max(MaxMicroseconds, other.MaxMicroseconds);
    }

    /// <summary>Returns the latency at a percentile, given as a fraction such as 0.99.</summary>
    public long Percentile(double fraction)
    {
        var count = Count;
        if (count == 0) return 0;

        // Round the rank up. HdrHistogram would round it to the nearest integer, which can hide the slowest of a few samples.
        var rank = Math.Ceiling(fraction * count);
        return Math.Min(_counts.GetValueAtPercentile(100 * rank / count), MaxMicroseconds);
    }
}
