using System.Diagnostics.Metrics;

namespace ActorQuorum.Platform.Metrics;

internal enum MetricKind
{
    Counter,
    Gauge,
    Histogram,
}

/// <summary>
/// Aggregates the measurements of one instrument for <see cref="MetricReader"/>, with one series for each set of tags, like a Prometheus
/// metric family. Recording allocates memory only for a new set of tags.
/// </summary>
internal sealed class MetricFamily(Instrument instrument)
{
    // Bounds memory use if a bug produces unlimited tag values. Additional tag sets share one overflow series.
    private const int MaxSeries = 512;

    private readonly MetricKind _kind = instrument switch
    {
        Histogram<double> or Histogram<long> => MetricKind.Histogram,
        Counter<long> or ObservableCounter<long> => MetricKind.Counter,
        _ => MetricKind.Gauge,
    };

    private readonly double[] _bounds = instrument switch
    {
        Histogram<double> { Advice.HistogramBucketBoundaries: { } bounds } => [.. bounds],
        Histogram<long> { Advice.HistogramBucketBoundaries: { } bounds } => [.. bounds.Select(bound => (double)bound)],
        _ => [],
    };

    private readonly Lock _gate = new();
    private readonly List<MetricSeries> _series = [];

    public void Record(double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        lock (_gate)
        {
            var series = Find(tags);
            if (_kind == MetricKind.Histogram) series.Observe(value, _bounds);
            else if (instrument.IsObservable) series.Value = value;
            else series.Value += value;
        }
    }

    /// <summary>Clears an observable instrument's values before a collection. Its callback then reports the current values.</summary>
    public void BeginCollecting()
    {
        if (!instrument.IsObservable) return;
        lock (_gate) _series.Clear();
    }

    public MetricFamilySnapshot Snapshot()
    {
        lock (_gate)
        {
            return new(
                instrument.Name, instrument.Unit ?? "", instrument.Description ?? "", _kind, _bounds,
                [.. _series.Select(series => series.Snapshot())]);
        }
    }

    private MetricSeries Find(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        foreach (var series in _series)
            if (series.HasTags(tags))
                return series;
        if (_series.Count < MaxSeries) _series.Add(new(tags.ToArray(), _bounds.Length));
        else if (_series.Count == MaxSeries) _series.Add(new([new("overflow", "true")], _bounds.Length));
        return _series[^1];
    }
}

/// <summary>The values for one set of tags. Guarded by the family's lock.</summary>
internal sealed class MetricSeries(KeyValuePair<string, object?>[] tags, int bounds)
{
    private readonly long[] _buckets = new long[bounds + 1];
    private double _sum;

    public double Value { get; set; }

    public bool HasTags(ReadOnlySpan<KeyValuePair<string, object?>> other)
    {
        if (other.Length != tags.Length) return false;
        for (var i = 0; i < tags.Length; i++)
            if (!Equals(tags[i].Value, other[i].Value) || tags[i].Key != other[i].Key)
                return false;
        return true;
    }

    /// <summary>Counts a measurement in the first bucket whose bound is at least the value.</summary>
    public void Observe(double value, double[] boundaries)
    {
        var at = Array.BinarySearch(boundaries, value);
        _buckets[at < 0 ? ~at : at]++;
        _sum += value;
    }

    public MetricSeriesSnapshot Snapshot() => new(tags, Value, [.. _buckets], _sum, _buckets.Sum());
}
