using System.Text.Json.Nodes;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Metrics;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>
/// The etcd-compatible monitoring endpoints: <c>/health</c>, <c>/livez</c>, <c>/readyz</c>, <c>/version</c> and <c>/metrics</c>.
/// </summary>
internal sealed class MonitorPages(HealthProbes probes, MetricReader metrics, AdminAddress? admin)
{
    public static IReadOnlyList<string> Paths { get; } =
    [
        "/health", "/livez", "/readyz", "/version", "/metrics", "/livez/serializable_read", "/readyz/serializable_read",
        "/readyz/non_learner", .. HealthProbes.Readiness.Select(check => $"/readyz/{check}"),
    ];

    public Func<HttpContext, Task<HttpReply>>? Find(string path) => path switch
    {
        "/health" => HealthAsync,
        "/livez" => context => CheckAsync(context, HealthProbes.Liveness),
        "/readyz" => context => CheckAsync(context, HealthProbes.Readiness),
        "/version" => VersionAsync,
        "/metrics" => MetricsAsync,
        _ when Paths.Contains(path) => context => CheckAsync(context, [context.Request.Path.Value!.Split('/')[^1]]),
        _ => null,
    };

    public static HttpReply ToReply(string? problem) => problem is null
        ? HttpReply.Text(StatusCodes.Status200OK, "ok\n")
        : HttpReply.Text(StatusCodes.Status503ServiceUnavailable, $"[-]{problem}\n");

    /// <summary>
    /// Builds the response of <c>/health</c>. It is the same as etcd's, plus a <c>problems</c> array if the node reports any.
    /// </summary>
    public static HttpReply ToHealthReply(string? reason, IReadOnlyList<MemberProblem> problems)
    {
        var body = new JsonObject { ["health"] = reason is null ? "true" : "false", ["reason"] = reason ?? "" };
        if (problems.Count > 0) body["problems"] = new JsonArray([.. problems.Select(ToJson)]);
        return HttpReply.FromJson(reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable, body);
    }

    private static JsonObject ToJson(MemberProblem problem) => new()
    {
        ["member"] = $"{problem.Member.Value:x}",
        ["kind"] = problem.Kind,
        ["description"] = problem.Description,
        ["remedy"] = problem.Remedy,
        ["warning"] = problem.IsWarning,
    };

    private async Task<HttpReply> HealthAsync(HttpContext context)
    {
        var query = context.Request.Query;
        var reason = await probes.CheckHealthAsync(query["serializable"] == "true", query["exclude"], context.RequestAborted);
        return ToHealthReply(reason, probes.Problems);
    }

    private async Task<HttpReply> CheckAsync(HttpContext context, IEnumerable<string> checks)
    {
        string[] chosen = [.. checks.Where(check => !context.Request.Query["exclude"].Contains(check))];
        var problem = await probes.CheckAsync(chosen, context.RequestAborted);
        return problem is null && context.Request.Query.ContainsKey("verbose")
            ? HttpReply.Text(StatusCodes.Status200OK, $"{string.Concat(chosen.Select(check => $"[+]{check} ok\n"))}ok\n")
            : ToReply(problem);
    }

    private Task<HttpReply> MetricsAsync(HttpContext context) => Task.FromResult(admin is null || admin.IsUsedBy(context.Connection)
        ? HttpReply.Text(StatusCodes.Status200OK, PrometheusText.Write(metrics.Collect())) with { ContentType = PrometheusText.ContentType }
        : HttpReply.Text(
            StatusCodes.Status404NotFound,
            "This node serves metrics at another address: see server.admin-address in its configuration.\n"));

    private Task<HttpReply> VersionAsync(HttpContext context) => Task.FromResult(HttpReply.Text(
        StatusCodes.Status200OK,
        $$"""{"etcdserver":"{{EtcdVersion.Api}}","etcdcluster":"{{EtcdVersion.Cluster}}","storage":"{{EtcdVersion.Cluster}}"}""")
        with { ContentType = HttpReply.Json });
}
