using System.Diagnostics;
using System.Diagnostics.Metrics;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Client.Telemetry;

/// <summary>
/// Records a tracing span and a duration metric for each request of a client, following OpenTelemetry's conventions for database clients.
/// Both cover the request's retries, and neither ever includes a key or a value.
/// </summary>
internal sealed class TracedGateway(IStoreGateway inner, Session session) : GatewayDecorator(inner)
{
    public const string Name = "ActorQuorum.Client";

    private static readonly string? s_version = typeof(TracedGateway).Assembly.GetName().Version?.ToString(3);
    private static readonly ActivitySource s_spans = new(Name, s_version);

    private static readonly Histogram<double> s_duration = new Meter(Name, s_version).CreateHistogram<double>(
        "db.client.operation.duration", "s", "The duration of the client's requests, with their retries.", tags: null,
        new() { HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] });

    private static bool IsObserved => s_spans.HasListeners() || s_duration.Enabled;

    public override Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) => IsObserved
        ? ObserveAsync(command, consistency: null, cancellationToken)
        : base.ProposeAsync(command, cancellationToken);

    public override Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        IsObserved ? ObserveAsync(query, consistency, cancellationToken) : base.QueryAsync(query, consistency, cancellationToken);

    private static string GetErrorType(Exception error) =>
        error is QuorumException failure ? failure.Error.ToString() : error.GetType().FullName!;

    private async Task<CommandResult> ObserveAsync(StoreRequest request, Consistency? consistency, CancellationToken cancellation)
    {
        var operation = request.Kind.ToString();
        KeyValuePair<string, object?>[] initialTags = [new("db.system.name", "actorquorum"), new("db.operation.name", operation)];
        var tags = new TagList(initialTags);

        // Skip background lease requests, or each held lock would start a trace every two seconds.
        var isBackgroundLeaseRequest = Activity.Current is null
            && request.Kind is CommandKind.LeaseKeepAlive or CommandKind.LeaseTimeToLive or CommandKind.LeaseKeys;
        using var span = isBackgroundLeaseRequest
            ? null
            : s_spans.StartActivity(operation, ActivityKind.Client, default(ActivityContext), initialTags);
        var startedAt = Stopwatch.GetTimestamp();
        try
        {
            var sending = consistency is { } level
                ? base.QueryAsync(request, level, cancellation)
                : base.ProposeAsync(request, cancellation);
            var result = await sending.AnyContext();
            if (result.IsSuccess) return result;
            var status = ((StatusCode)result.Code).ToString();
            tags.Add("db.response.status_code", status);
            tags.Add("error.type", status);
            span?.SetStatus(ActivityStatusCode.Error);
            return result;
        }
        catch (Exception error)
        {
            tags.Add("error.type", GetErrorType(error));
            span?.SetStatus(ActivityStatusCode.Error);
            throw;
        }
        finally
        {
            var server = session.Current.Url;
            tags.Add("server.address", server.DnsSafeHost);
            tags.Add("server.port", server.Port);
            s_duration.Record(Stopwatch.GetElapsedTime(startedAt).TotalSeconds, tags);
            if (span is { IsAllDataRequested: true })
                foreach (var (name, value) in tags) span.SetTag(name, value);
        }
    }
}
