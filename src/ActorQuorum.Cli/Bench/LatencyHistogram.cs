using System.Numerics;

namespace ActorQuorum.Cli.Bench;

/// <summary>
/// Counts latencies in buckets that are accurate to 1.6 percent. Only one thread may record. Other threads may read concurrently, but
/// can see slightly stale values.
/// </summary>
internal sealed class LatencyHistogram
{
    private const int SubBits = 7;
    private const int SubBuckets = 1 << SubBits;

    // The highest bucket is at 2^41 microseconds, which no request reaches.
    private readonly long[] _counts = new long[(41 - SubBits) * SubBuckets];

    public long Count { get; private set; }

    public long MaxMicroseconds { get; private set; }

    private double SumMicroseconds { get; set; }

    public double MeanMicroseconds => Count == 0 ? 0 : SumMicroseconds / Count;

    public void Record(long microseconds)
    {
        var value = Math.Max(0, microseconds);
        _counts[Math.Min(GetBucket(value), _counts.Length - 1)]++;
        Count++;
        SumMicroseconds += value;
        if (value > MaxMicroseconds) MaxMicroseconds = value;
    }

    public void Add(LatencyHistogram other)
    {
        for (var i = 0; i < _counts.Length; i++) _counts[i] += other._counts[i];
        Count += other.Count;
        SumMicroseconds += other.SumMicroseconds;
        MaxMicroseconds = Math.Max(MaxMicroseconds, other.MaxMicroseconds);
    }

    /// <summary>Returns the latency at a percentile, given as a fraction such as 0.99.</summary>
    public long Percentile(double share)
    {
        var rank = Math.Max(1, (long)Math.Ceiling(share * Count));
        long seen = 0;
        for (var i = 0; i < _counts.Length; i++)
        {
            seen += _counts[i];
            if (seen >= rank) return Math.Min(GetUpperBound(i), MaxMicroseconds);
        }

        return MaxMicroseconds;
    }

    /// <summary>
    /// Each value below <see cref="SubBuckets"/> has its own bucket. Larger values share <see cref="SubBuckets"/> / 2 buckets per
    /// power of two.
    /// </summary>
    private static int GetBucket(long value)
    {
        if (value < SubBuckets) return (int)value;
        var shift = 64 - BitOperations.LeadingZeroCount((ulong)value) - SubBits;
        return (shift * (SubBuckets / 2)) + (int)(value >> shift);
    }

    private static long GetUpperBound(int bucket)
    {
        if (bucket < SubBuckets) return bucket;
        var shift = (bucket / (SubBuckets / 2)) - 1;
        var first = (long)(bucket - (shift * (SubBuckets / 2))) << shift;
        return first + (1L << shift) - 1;
    }
}
