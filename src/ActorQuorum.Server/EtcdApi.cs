using ActorQuorum.Capabilities;
using ActorQuorum.Configuration;
using ActorQuorum.Runtime;
using ActorQuorum.Server.Dashboard;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Listening;
using ActorQuorum.Server.Metrics;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server;

/// <summary>
/// A node's etcd API over gRPC and JSON, and its HTTP pages. Requests come from <see cref="EtcdServer"/> or from the host
/// application's own Kestrel.
/// </summary>
internal sealed class EtcdApi : IServiceProvidersFeature, IDisposable
{
    // As in grpc-go, a message may exceed the request size limit by this much, to allow for its other fields.
    private const int MessageOverheadBytes = 512 << 10;

    private readonly ServerServices _services;
    private readonly NodeMetrics _metrics;
    private readonly RequestDelegate _grpc;
    private readonly JsonGateway _gateway;
    private readonly NodePages _pages;
    private readonly BrowserCheck _browsers;

    /// <summary>If <paramref name="isTls"/> is null, client URLs are reported with the scheme of the current request.</summary>
    public EtcdApi(
        IQuorumNode node, LimitOptions limits, MetricsOptions metrics, ServerOptions server, AdminAddress? admin, bool? isTls,
        TimeProvider time, ILogger log)
    {
        var messageLimitBytes = limits.RequestSizeBytes + MessageOverheadBytes;
        var leader = new LeaderRequirement(node, time);
        Budget = (node as IBudgetedNode)?.Memory ?? MemoryBudget.Create(limits);
        _metrics = new(node, metrics, Budget);
        _services = new(node, limits, messageLimitBytes, Budget, admin, isTls, time, log);
        RequestServices = _services.Provider;
        _grpc = _services.BuildGrpc(new(leader, new(messageLimitBytes, Budget, time), Budget, _services.Clients, Instruments));
        _gateway = new(_services.Methods, leader, messageLimitBytes, Budget, _services.Clients, Instruments, time);
        _pages = new(node, _metrics.Reader, admin);
        _browsers = new(node, server);
    }

    public MemoryBudget Budget { get; }

    public ServerInstruments Instruments => _metrics.Instruments;

    /// <summary>Shared by all requests. No scope is needed, because all services are singletons.</summary>
    public IServiceProvider RequestServices { get; set; }

    /// <summary>Passes a request to gRPC, to the JSON gateway or to a page.</summary>
    /// <param name="context">The request. It must use this object's <see cref="RequestServices"/>.</param>
    public async Task HandleAsync(HttpContext context)
    {
        try
        {
            await RouteAsync(context);
        }
        catch (Exception error) when (IsClientDisconnect(error, context.RequestAborted))
        {
            // The client has disconnected, so no response is needed.
        }
    }

    public void Dispose()
    {
        _metrics.Dispose();
        _services.Dispose();
    }

    private static bool IsClientDisconnect(Exception exception, CancellationToken aborted) =>
        exception is ConnectionResetException or ConnectionAbortedException
        || (exception is OperationCanceledException or IOException && aborted.IsCancellationRequested);

    private Task RouteAsync(HttpContext context)
    {
        var path = context.Request.Path.Value!;
        var page = _pages.Find(path);
        var isJson = JsonGateway.Owns(path);
        var file = HttpMethods.IsGet(context.Request.Method) ? PageFile.Find(path) : null;
        var isGrpc = page is null && file is null && !isJson && HttpProtocol.IsHttp2(context.Request.Protocol);

        // Only browsers send an Origin header. Check their gRPC calls too, because the host's CORS policy may allow them.
        if ((!isGrpc || context.Request.Headers.Origin.Count > 0) && _browsers.Validate(context.Request) is { } refusal)
            return HttpReply.Failure(refusal).SendAsync(context);
        return isGrpc ? _grpc(context)
            : page is not null ? ServePageAsync(context, page)
            : isJson ? _gateway.AnswerAsync(context)
            : file is not null ? file.SendAsync(context)
            : HttpReply.NotFound(isGatewayPath: false).SendAsync(context);
    }

    private static async Task ServePageAsync(HttpContext context, Func<HttpContext, Task<HttpReply>> page)
    {
        var reply = HttpMethods.IsGet(context.Request.Method) ? await page(context) : HttpReply.MethodNotAllowed("GET");
        await reply.SendAsync(context);
    }
}
