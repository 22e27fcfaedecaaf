namespace ActorQuorum.Platform.Metrics;

/// <summary>
/// The collected values of an instrument. The name and unit use OpenTelemetry notation. <c>Bounds</c> holds a histogram's bucket
/// boundaries in ascending order.
/// </summary>
internal sealed record MetricFamilySnapshot(
    string Name, string Unit, string Description, MetricKind Kind, IReadOnlyList<double> Bounds,
    IReadOnlyList<MetricSeriesSnapshot> Series)
{
    public static MetricFamilySnapshot Counter(string name, string description, IEnumerable<MetricSeriesSnapshot> series) =>
        new(name, "", description, MetricKind.Counter, [], [.. series]);
}

/// <summary>The collected values for one set of tags.</summary>
/// <param name="Tags">The tags.</param>
/// <param name="Value">The value of a counter or gauge.</param>
/// <param name="Buckets">The number of measurements in each bucket. The last bucket has no upper bound.</param>
/// <param name="Sum">The sum of a histogram's measurements.</param>
/// <param name="Count">The number of a histogram's measurements.</param>
internal sealed record MetricSeriesSnapshot(
    IReadOnlyList<KeyValuePair<string, object?>> Tags, double Value, IReadOnlyList<long> Buckets, double Sum, long Count)
{
    /// <summary>Creates the series of a counter or gauge.</summary>
    public static MetricSeriesSnapshot Of(double value, params KeyValuePair<string, object?>[] tags) => new(tags, value, [], 0, 0);

    public string? FindTag(string key) => Tags.FirstOrDefault(tag => tag.Key == key).Value as string;
}
