namespace ActorQuorum.Platform.Metrics;

/// <summary>The values for one set of tags. Guarded by the family's lock.</summary>
internal sealed class MetricSeries(KeyValuePair<string, object?>[] tags, int bounds)
{
    private readonly long[] _buckets = new long[bounds + 1];
    private double _sum;
    private long _count;

    public double Value { get; set; }

    /// <summary>Whether this series aggregates all tag sets beyond the series limit.</summary>
    public bool IsOverflow { get; init; }

    public bool HasTags(ReadOnlySpan<KeyValuePair<string, object?>> other)
    {
        if (other.Length != tags.Length) return false;
        for (var i = 0; i < tags.Length; i++)
            if (!ReferenceEquals(tags[i].Value, other[i].Value) && !Equals(tags[i].Value, other[i].Value) || tags[i].Key != other[i].Key)
                return false;
        return true;
    }

    /// <summary>Counts a measurement in the first bucket whose bound is at least the value.</summary>
    public void Observe(double value, double[] boundaries)
    {
        var at = Array.BinarySearch(boundaries, value);
        _buckets[at < 0 ? ~at : at]++;
        _sum += value;
        _count++;
    }

    public MetricSeriesSnapshot Snapshot() => new(tags, Value, [.. _buckets], _sum, _count);
}
