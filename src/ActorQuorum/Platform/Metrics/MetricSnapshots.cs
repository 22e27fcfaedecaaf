namespace ActorQuorum.Platform.Metrics;

/// <summary>
/// The collected values of an instrument. The name and unit use OpenTelemetry notation. <c>Bounds</c> holds a histogram's bucket
/// boundaries in ascending order.
/// </summary>
internal sealed record MetricFamilySnapshot(
    string Name, string Unit, string Description, MetricKind Kind, IReadOnlyList<double> Bounds,
    IReadOnlyList<MetricSeriesSnapshot> Series);

/// <summary>The collected values for one set of tags.</summary>
/// <param name="Tags">The tags.</param>
/// <param name="Value">The value of a counter or gauge.</param>
/// <param name="Buckets">The number of measurements in each bucket. The last bucket has no upper bound.</param>
/// <param name="Sum">The sum of a histogram's measurements.</param>
/// <param name="Count">The number of a histogram's measurements.</param>
internal sealed record MetricSeriesSnapshot(
    IReadOnlyList<KeyValuePair<string, object?>> Tags, double Value, IReadOnlyList<long> Buckets, double Sum, long Count);
