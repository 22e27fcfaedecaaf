using System.Diagnostics;
using System.Diagnostics.Metrics;
using ActorQuorum.Client.Calls;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Client.Telemetry;

/// <summary>
/// Gives each request a span and a duration, by OpenTelemetry's conventions for database clients. They include its retries, and never
/// have a key or a value.
/// </summary>
internal sealed class TracedGateway(IStoreGateway inner, EndpointGroup endpoints) : IStoreGateway
{
    public const string Name = "ActorQuorum.Client";

    private static readonly string? s_version = typeof(TracedGateway).Assembly.GetName().Version?.ToString(3);
    private static readonly ActivitySource s_spans = new(Name, s_version);

    private static readonly Histogram<double> s_duration = new Meter(Name, s_version).CreateHistogram<double>(
        "db.client.operation.duration", "s", "The duration of the client's requests, with their retries.", tags: null,
        new() { HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] });

    public long Term => inner.Term;

    public QuorumException? Outage => inner.Outage;

    public TimeSpan LeaveTimeout => inner.LeaveTimeout;

    private static bool IsObserved => s_spans.HasListeners() || s_duration.Enabled;

    public bool TryKeepAliveWithoutPool(long id, TimeSpan timeout) => inner.TryKeepAliveWithoutPool(id, timeout);

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) => IsObserved
        ? ObserveAsync(command, consistency: null, cancellationToken)
        : inner.ProposeAsync(command, cancellationToken);

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        IsObserved ? ObserveAsync(query, consistency, cancellationToken) : inner.QueryAsync(query, consistency, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
        inner.WatchAsync(keys, fromRevision, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, CancellationToken cancellationToken) =>
        inner.WatchAsync(keys, fromRevision, kind, cancellationToken);

    private static string GetErrorType(Exception error) =>
        error is QuorumException failure ? failure.Error.ToString() : error.GetType().FullName!;

    private async Task<CommandResult> ObserveAsync(ReadOnlyMemory<byte> request, Consistency? consistency, CancellationToken cancellation)
    {
        Command.TryDecode(request, out var kind, out _);
        var operation = kind.ToString();
        KeyValuePair<string, object?>[] known = [new("db.system.name", "actorquorum"), new("db.operation.name", operation)];
        var tags = new TagList(known);

        // Held locks would otherwise begin a trace every two seconds.
        var isUpkeep = Activity.Current is null
            && kind is CommandKind.LeaseKeepAlive or CommandKind.LeaseTimeToLive or CommandKind.LeaseKeys;
        using var span = isUpkeep ? null : s_spans.StartActivity(operation, ActivityKind.Client, default(ActivityContext), known);
        var startedAt = Stopwatch.GetTimestamp();
        try
        {
            var sending = consistency is { } level
                ? inner.QueryAsync(request, level, cancellation)
                : inner.ProposeAsync(request, cancellation);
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
            var server = endpoints.Current.Url;
            tags.Add("server.address", server.DnsSafeHost);
            tags.Add("server.port", server.Port);
            s_duration.Record(Stopwatch.GetElapsedTime(startedAt).TotalSeconds, tags);
            if (span is { IsAllDataRequested: true })
                foreach (var (name, value) in tags) span.SetTag(name, value);
        }
    }
}
