using ActorQuorum.Platform.Metrics;
using ActorQuorum.Server.Metrics;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>etcd's HTTP endpoints for health, version and metrics.</summary>
internal sealed class NodePages(NodeProbes probes, MetricReader metrics, AdminAddress? admin)
{
    /// <summary>The version of etcd's API, not of ActorQuorum. Clients use it to decide which requests they can send.</summary>
    public const string ApiVersion = "3.5.13";

    /// <summary>The etcd version that all members support. Its patch number is always zero.</summary>
    public const string ClusterVersion = "3.5.0";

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

    private async Task<HttpReply> HealthAsync(HttpContext context)
    {
        var query = context.Request.Query;
        return await probes.CheckHealthAsync(query["serializable"] == "true", query["exclude"], context.RequestAborted) is { } reason
            ? HttpReply.JsonText(StatusCodes.Status503ServiceUnavailable, $$"""{"health":"false","reason":"{{reason}}"}""")
            : HttpReply.JsonText(StatusCodes.Status200OK, """{"health":"true","reason":""}""");
    }

    private async Task<HttpReply> LivezAsync(HttpContext context) => ToReply(await probes.CheckLivenessAsync(context.RequestAborted));

    private async Task<HttpReply> ReadyzAsync(HttpContext context) => ToReply(await probes.CheckReadinessAsync(context.RequestAborted));

    private static HttpReply ToReply(string? problem) => problem is null
        ? HttpReply.Text(StatusCodes.Status200OK, "ok\n")
        : HttpReply.Text(StatusCodes.Status503ServiceUnavailable, $"[-]{problem}\n");

    private Task<HttpReply> MetricsAsync(HttpContext context) => Task.FromResult(admin is null || admin.IsUsedBy(context.Connection)
        ? HttpReply.Text(StatusCodes.Status200OK, PrometheusText.Write(metrics.Collect())) with { ContentType = PrometheusText.ContentType }
        : HttpReply.Text(
            StatusCodes.Status404NotFound,
            "This node serves metrics at another address: see server.admin-address in its configuration.\n"));

    private Task<HttpReply> VersionAsync(HttpContext context) => Task.FromResult(HttpReply.JsonText(
        StatusCodes.Status200OK,
        $$"""{"etcdserver":"{{ApiVersion}}","etcdcluster":"{{ClusterVersion}}"}"""));
}
