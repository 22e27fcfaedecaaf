using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Metrics;
using Grpc.Core;

namespace ActorQuorum.Server.Metrics;

/// <summary>The metrics of client requests (docs/reference/metrics.md). Recording a call allocates no memory.</summary>
internal sealed class ServerInstruments : IDisposable
{
    public const string MeterName = "ActorQuorum.Server";

    public const string Grpc = "grpc";

    /// <summary>Calls over the JSON gateway.</summary>
    public const string Json = "json";

    public const string RequestsName = "actorquorum.server.requests";
    public const string DurationsName = "actorquorum.server.request.duration";

    private const string UnknownMethod = "unknown";
    private static readonly string[] s_codes = [.. Enum.GetValues<StatusCode>().Select(code => code.ToString())];

    private readonly Meter _meter;
    private readonly Counter<long> _requests;
    private readonly Histogram<double> _durations;
    private readonly ConcurrentQueue<MethodMetrics> _methods = [];

    public ServerInstruments(object scope, string node, MemoryBudget budget)
    {
        _meter = RaftInstruments.CreateMeter(MeterName, scope, node);
        _requests = _meter.CreateCounter<long>(
            RequestsName, "{request}",
            "Client calls, by API (grpc or json), gRPC method (unknown if it does not exist) and result. Tags: api, method, code.");
        _durations = _meter.CreateHistogram(
            DurationsName, "s", "Time from a unary call's request headers until its response is ready. Tags: method.", tags: null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = DurationBuckets.Seconds });
        _meter.CreateObservableGauge(
            "actorquorum.server.request.memory", () => budget.ReservedBytes, "By",
            "Memory used by client requests and unread responses. At most limits.client-memory.");
        _meter.CreateObservableCounter(
            "actorquorum.server.received", () => _methods.Sum(method => method.ReceivedBytes), "By",
            "Size of the messages from clients. A JSON message is counted at its protobuf size.");
        _meter.CreateObservableCounter(
            "actorquorum.server.sent", () => _methods.Sum(method => method.SentBytes), "By",
            "Size of the messages to clients. A JSON message is counted at its protobuf size.");
    }

    /// <summary>The methods that clients have called. A method appears once for each API.</summary>
    public IEnumerable<MethodMetrics> Methods => _methods;

    public static string GetLabel(StatusCode code) => s_codes[(int)code];

    public void ObserveConnections(Func<long> connections) =>
        _meter.CreateObservableGauge("actorquorum.server.connections", connections, "{connection}", "Open client connections.");

    /// <summary>
    /// Records the start of a call. It must be followed by <see cref="RecordCall"/>, because dashboards compute the open streams as started
    /// minus completed calls.
    /// </summary>
    public void RecordStart(MethodMetrics method)
    {
        if (method.RecordStart()) _methods.Enqueue(method);
    }

    /// <summary>
    /// Records a completed call, and its duration unless it is a stream. Unknown methods share one label, because clients could otherwise
    /// create unlimited series.
    /// </summary>
    public void RecordCall(string api, string? method, StatusCode code, long startedAt, bool isStream = false)
    {
        var tag = new KeyValuePair<string, object?>("method", method ?? UnknownMethod);
        _requests.Add(1, new KeyValuePair<string, object?>("api", api), tag, new KeyValuePair<string, object?>("code", GetLabel(code)));
        if (!isStream)
        {
            _durations.Record(Stopwatch.GetElapsedTime(startedAt).TotalSeconds, tag);
        }
    }

    public void Dispose() => _meter.Dispose();
}
