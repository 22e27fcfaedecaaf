using ActorQuorum.Platform.Metrics;
using ActorQuorum.Server.Audit;
using Grpc.Core;

namespace ActorQuorum.Server.Metrics;

/// <summary>Derives etcd's <c>grpc_server_*</c> series from the server's metrics. As in etcd, they include the JSON gateway.</summary>
internal static class GrpcSeries
{
    private const string MethodTags = "grpc_method, grpc_service, grpc_type";

    // Reported before their first call, because etcd's dashboard shows nothing for a series that is missing.
    private static readonly MethodName[] s_dashboardMethods =
    [
        new("etcdserverpb.KV", "Range", MethodType.Unary),
        new("etcdserverpb.Watch", "Watch", MethodType.DuplexStreaming),
        new("etcdserverpb.Lease", "LeaseKeepAlive", MethodType.DuplexStreaming),
    ];

    /// <param name="families">
    /// The collected metrics. Collect them before <paramref name="methodMetrics"/> is read, so that no call is counted as ended but not
    /// started.
    /// </param>
    /// <param name="methodMetrics">The counters of the methods that clients have called.</param>
    public static IEnumerable<MetricFamilySnapshot> Derive(
        IReadOnlyList<MetricFamilySnapshot> families, IEnumerable<MethodMetrics> methodMetrics)
    {
        var started = methodMetrics.ToLookup(
            metrics => new MethodName(metrics.Method.ServiceName, metrics.Method.Name, metrics.Method.Type));
        var methods = started.Select(group => group.Key).Union(s_dashboardMethods)
            .OrderBy(key => key.Path, StringComparer.Ordinal).ToList();
        var ended = GroupByMethod(families, ServerInstruments.RequestsName);
        var durations = GroupByMethod(families, ServerInstruments.DurationsName);
        yield return MetricFamilySnapshot.Counter(
            "grpc_server_started", $"Calls that have started, over gRPC or JSON. Tags: {MethodTags}.",
            methods.Select(method => MetricSeriesSnapshot.Of(started[method].Sum(metrics => metrics.Started), method.Tags)));

        // Every code starts at zero, because rate() misses the first increase of a series that did not exist before.
        yield return MetricFamilySnapshot.Counter(
            "grpc_server_handled", $"Calls and streams that have completed, whether or not they failed. Tags: grpc_code, {MethodTags}.",
            methods.SelectMany(method => Enum.GetValues<StatusCode>().Select(code => CountEnded(method, code, ended[method.Path]))));
        yield return new(
            "grpc_server_handling", "s", $"Duration of unary calls, except the blocking calls Lock and Campaign. Tags: {MethodTags}.",
            MetricKind.Histogram, DurationBuckets.Seconds,
            [.. from method in methods
                // A call that waits for other clients would trigger etcd's alert for slow requests.
                where !SlowRequestLogger.IsBlockingCall(method.Path)
                from series in durations[method.Path]
                select series with { Tags = method.Tags }]);
    }

    private static ILookup<string?, MetricSeriesSnapshot> GroupByMethod(IEnumerable<MetricFamilySnapshot> families, string name) =>
        families.Where(family => family.Name == name).SelectMany(family => family.Series).ToLookup(series => series.FindTag("method"));

    private static MetricSeriesSnapshot CountEnded(MethodName method, StatusCode code, IEnumerable<MetricSeriesSnapshot> ended) =>
        MetricSeriesSnapshot.Of(
            ended.Where(series => series.FindTag("code") == ServerInstruments.GetLabel(code)).Sum(series => series.Value),
            [new("grpc_code", code == StatusCode.Cancelled ? "Canceled" : code.ToString()), .. method.Tags]);

    private sealed record MethodName(string Service, string Name, MethodType Type)
    {
        public string Path => $"/{Service}/{Name}";

        public KeyValuePair<string, object?>[] Tags =>
            [new("grpc_method", Name), new("grpc_service", Service), new("grpc_type", TypeLabel)];

        private string TypeLabel => Type switch
        {
            MethodType.Unary => "unary",
            MethodType.ClientStreaming => "client_stream",
            MethodType.ServerStreaming => "server_stream",
            _ => "bidi_stream",
        };
    }
}
