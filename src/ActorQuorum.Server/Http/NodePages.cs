using ActorQuorum.Core.Raft;
using ActorQuorum.Etcd;
using ActorQuorum.NodeState;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Metrics;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>etcd's HTTP endpoints for health, version and metrics.</summary>
internal sealed class NodePages(IQuorumNode node, MetricReader metrics, AdminAddress? admin)
{
    /// <summary>The version of etcd's API, not of ActorQuorum. Clients use it to decide which requests they can send.</summary>
    public const string ApiVersion = "3.5.13";

    /// <summary>The etcd version that all members support. Its patch number is always zero.</summary>
    public const string ClusterVersion = "3.5.0";

    // As in etcd, a health check fails if its test read takes longer than this.
    private static readonly TimeSpan s_healthTimeout = TimeSpan.FromSeconds(1);

    public static IReadOnlyList<string> Paths { get; } = ["/health", "/livez", "/readyz", "/version", "/metrics"];

    public Func<HttpContext, Task<HttpReply>>? Find(string path) => path switch
    {
        "/health" => HealthAsync,
        "/livez" => LivezAsync,
        "/readyz" => ReadyzAsync,
        "/version" => VersionAsync,
        "/metrics" => MetricsAsync,
        _ => null,
    };

    /// <summary>
    /// The node is healthy if no alarm is active, it is not in trouble, it has a leader, and a linearizable read succeeds. With
    /// <c>serializable=true</c>, only the node itself is checked. <c>exclude</c> specifies an alarm to ignore.
    /// </summary>
    private async Task<HttpReply> HealthAsync(HttpContext context)
    {
        var isSerializable = context.Request.Query["serializable"] == "true";
        var excluded = context.Request.Query["exclude"];
        var alarms = await ReadAlarmsAsync(context.RequestAborted);
        var alarm = alarms.Select(active => GetName(active.Alarm)).FirstOrDefault(name => !excluded.Contains(name));
        var reason = alarm is not null ? $"ALARM {alarm}"
            : node.Status.Trouble is not MemberTrouble.None and var trouble ? $"MEMBER {trouble}"
            : !isSerializable && node.Status.Leader.IsNone ? "RAFT NO LEADER"
            : await ReadAsync(isSerializable ? Consistency.Serializable : Consistency.Linearizable, context) is { } error
                ? $"RANGE ERROR:{error}"
            : null;
        return reason is null
            ? HttpReply.JsonText(StatusCodes.Status200OK, """{"health":"true","reason":""}""")
            : HttpReply.JsonText(StatusCodes.Status503ServiceUnavailable, $$"""{"health":"false","reason":"{{reason}}"}""");
    }

    /// <summary>The liveness probe. If it fails, the node should be restarted.</summary>
    private async Task<HttpReply> LivezAsync(HttpContext context) =>
        Probe("serializable_read", await ReadAsync(Consistency.Serializable, context));

    private async Task<HttpReply> ReadyzAsync(HttpContext context)
    {
        var alarms = await ReadAlarmsAsync(context.RequestAborted);
        return alarms.Any(active => active.Alarm == AlarmType.Corrupt)
            ? Probe("data_corruption", "alarm activated: CORRUPT")
            : node.Status.GetProblem() is { } problem ? Probe("member", problem)
            : Probe("linearizable_read", await ReadAsync(Consistency.Linearizable, context));
    }

    /// <summary>
    /// Returns the alarms that affect this node's clients. Corruption on another member is ignored if this node still serves reads.
    /// </summary>
    private async Task<IEnumerable<AlarmMember>> ReadAlarmsAsync(CancellationToken cancellationToken)
    {
        var alarms = await node.ReadAlarmsAsync(cancellationToken);
        if (!alarms.Any(alarm => alarm.Alarm == AlarmType.Corrupt)) return alarms;
        try
        {
            var read = await node.QueryAsync(ReadProbe.Query, Consistency.Serializable, cancellationToken);
            return read.IsSuccess
                ? alarms.Where(alarm => alarm.Alarm != AlarmType.Corrupt || alarm.MemberID == node.Status.Self.Id.Value)
                : alarms;
        }
        catch (QuorumException)
        {
            return alarms;
        }
    }

    private static HttpReply Probe(string name, string? error) => error is null
        ? HttpReply.Text(StatusCodes.Status200OK, "ok\n")
        : HttpReply.Text(StatusCodes.Status503ServiceUnavailable, $"[-]{name} failed: {error}\n");

    private static string GetName(AlarmType alarm) => alarm.ToString().ToUpperInvariant();

    /// <summary>Reads a key as a test. Returns the error, or null.</summary>
    private async Task<string?> ReadAsync(Consistency consistency, HttpContext context)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(s_healthTimeout);
        try
        {
            await node.QueryAsync(ReadProbe.Query, consistency, timeout.Token);
            return null;
        }
        catch (QuorumException error)
        {
            return ErrorTable.ToStatus(error.Error).Detail;
        }
        catch (OperationCanceledException)
        {
            return ErrorTable.ToStatus(QuorumError.TimedOut).Detail;
        }
    }

    private Task<HttpReply> MetricsAsync(HttpContext context) => Task.FromResult(admin is null || admin.IsUsedBy(context.Connection)
        ? HttpReply.Text(StatusCodes.Status200OK, PrometheusText.Write(metrics.Collect())) with { ContentType = PrometheusText.ContentType }
        : HttpReply.Text(
            StatusCodes.Status404NotFound,
            "This node serves metrics at another address: see server.admin-address in its configuration.\n"));

    private Task<HttpReply> VersionAsync(HttpContext context) => Task.FromResult(HttpReply.JsonText(
        StatusCodes.Status200OK,
        $$"""{"etcdserver":"{{ApiVersion}}","etcdcluster":"{{ClusterVersion}}"}"""));
}
