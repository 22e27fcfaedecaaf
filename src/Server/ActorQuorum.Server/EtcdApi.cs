using ActorQuorum.Configuration;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Dashboard;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using ActorQuorum.Server.Streamed;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server;

/// <summary>
/// The request pipeline of a node's client API. It creates the etcd services, and routes each HTTP request to gRPC, the JSON gateway, a
/// health or metrics page, or the dashboard. Requests come from <see cref="EtcdServer"/> or from the host application's own Kestrel.
/// </summary>
/// <remarks>
/// For graceful shutdown, calls are either short (allowed to finish) or long (streams and blocking calls, which are canceled). Key-value
/// calls and lease keep-alives take fast paths that bypass the gRPC framework.
/// </remarks>
internal sealed class EtcdApi : IServiceProvidersFeature, IDisposable
{
    // As in grpc-go, a message may exceed the request size limit by this much, to allow for its other fields.
    private const int MessageOverheadBytes = 512 << 10;

    private readonly NodeServices _node;
    private readonly ServerServices _services;
    private readonly MetricExport _metrics;
    private readonly GrpcRoutes _routes;
    private readonly GrpcMiddleware _grpc;
    private readonly KeyValueFastPath _keyValueFastPath;
    private readonly KeepAliveFastPath _keepAliveFastPath;
    private readonly JsonGateway _gateway;
    private readonly MonitorPages _pages;

    /// <summary>
    /// The health and metrics pages for the monitoring addresses. Unlike <see cref="_pages"/>, they serve metrics even if an admin address
    /// is configured.
    /// </summary>
    private readonly MonitorPages _monitoringPages;
    private readonly BrowserCheck _browsers;
    private readonly RemoteAccess? _remote;

    /// <summary>If <paramref name="isTls"/> is null, client URLs are reported with the scheme of the current request.</summary>
    public EtcdApi(
        IQuorumNode node, LimitOptions limits, MetricsOptions metrics, ServerOptions server, AdminAddress? admin, RemoteAccess? remote,
        bool? isTls, StreamLimitGuard streams, TimeProvider time, ILogger log, ILoggerFactory loggers)
    {
        Calls = new(streams);
        var messageLimitBytes = limits.RequestSizeBytes + MessageOverheadBytes;
        Budget = IServedNode.Of(node)?.Memory ?? MemoryBudget.Create(limits.ClientMemoryBytes);
        _metrics = new(node, metrics, Budget);
        var host = new ServiceHost(Budget, Instruments, time, log)
        {
            IsAdminAddress = admin is null ? null : admin.Matches,
            RemoteAccess = remote,
            Loggers = loggers,
            IsTls = isTls,
            Stopping = Calls.BegunToken,
            LongCallsEnd = Calls.LongCallsEnd,
        };
        _node = new(node, limits, server, host);
        _services = new(node, _node, host, messageLimitBytes, Calls);
        RequestServices = _services.Provider;
        _routes = _services.BuildRoutes();
        _grpc = new(_node, new(messageLimitBytes, Budget, time), Budget, Instruments, time);
        _keyValueFastPath = new(_node, _grpc, Calls, admin, Budget, Instruments);
        _keepAliveFastPath = new(_node, _keyValueFastPath, _grpc, Calls, Instruments);
        _gateway = new(_services.Methods, _node, messageLimitBytes, Budget, Instruments, time);
        _pages = new(new(node, Calls), _metrics.Reader, admin);
        _monitoringPages = new(new(node, Calls), _metrics.Reader, admin: null);
        _browsers = new(node, server);
        _remote = remote;
    }

    public MemoryBudget Budget { get; }

    public CallDrain Calls { get; }

    public ServerInstruments Instruments => _metrics.Instruments;

    /// <summary>Shared by all requests. No scope is needed, because all services are singletons.</summary>
    public IServiceProvider RequestServices { get; set; }

    /// <summary>Passes a request to gRPC, to the JSON gateway or to a page.</summary>
    /// <param name="context">The request. It must use this object's <see cref="RequestServices"/>.</param>
    public Task HandleAsync(HttpContext context)
    {
        var request = context.Request;
        var route = HttpProtocol.IsHttp2(request.Protocol) ? _routes.Find(request) : null;

        // A route means a gRPC call. Only browsers send an Origin header, and their gRPC calls must pass the browser check too, because the
        // host's CORS policy may allow them. Validate returns null if it accepts the request. An accepted call goes to the key-value fast
        // path (StoreKind is set), to the keep-alive fast path, or to the gRPC framework as a short or long call.
        if (route is not null && (request.Headers.Origin.Count == 0 || _browsers.Validate(request) is null))
            return route.StoreKind is not null ? _keyValueFastPath.HandleAsync(context, route)
                : route.IsKeepAlive ? _keepAliveFastPath.HandleAsync(context, route)
                : IsShort(route.Method) ? HandleShortCallAsync(context, route)
                : HandleLongCallAsync(context, route);
        return IsLongJsonCall(request.Path.Value!) ? HandleLongCallAsync(context, route: null) : HandleShortCallAsync(context, route: null);
    }

    /// <summary>Handles a request at a monitoring address, which serves only the health, version and metrics pages.</summary>
    public async Task HandleMonitoringAsync(HttpContext context)
    {
        try
        {
            if (_browsers.Validate(context.Request) is { } rejection) await HttpReply.Failure(rejection).SendAsync(context);
            else if (_monitoringPages.Find(context.Request.Path.Value!) is { } page) await ServePageAsync(context, page);
            else await HttpReply.NotFound(isGatewayPath: false).SendAsync(context);
        }
        catch (Exception error) when (error.IsClientDisconnect(context))
        {
            // The client has disconnected, so no response is needed.
        }
    }

    public void Dispose()
    {
        _metrics.Dispose();
        _node.Dispose();
        _services.Dispose();
        _remote?.Dispose();
        Calls.Dispose();
    }

    /// <summary>
    /// Whether a call may finish during shutdown. The multiplexed stream of <see cref="CallService"/> counts as short, because it closes
    /// itself when the node begins to stop and carries only unary calls.
    /// </summary>
    private static bool IsShort(IMethod method) =>
        method.Type == MethodType.Unary ? !SlowRequestLogger.IsBlockingCall(method.FullName) : method.FullName == CallService.Method;

    private bool IsLongJsonCall(string path) =>
        _services.Methods.Find(path) is { } method && (method.IsStream || SlowRequestLogger.IsBlockingCall(method.Name));

    private Task HandleLongCallAsync(HttpContext context, GrpcRoute? route) => route is null
        ? Calls.RunLongJsonCallAsync(context, () => HandleHttpAsync(context))
        : Calls.RunLongGrpcCallAsync(context, route.Method.Type != MethodType.Unary, () => _grpc.InvokeAsync(context, route));

    private async Task HandleShortCallAsync(HttpContext context, GrpcRoute? route)
    {
        ThreadPoolSizer.Process?.ExpectLongWork();
        Calls.BeginShortCall(context);
        try
        {
            await (route is null ? HandleHttpAsync(context) : _grpc.InvokeAsync(context, route));
        }
        finally
        {
            Calls.EndShortCall();
        }
    }

    private async Task HandleHttpAsync(HttpContext context)
    {
        var (request, path) = (context.Request, context.Request.Path.Value!);
        try
        {
            if (GrpcMiddleware.IsGrpc(request) && request.Headers.Origin.Count == 0)
                _grpc.RejectUnknownMethod(context, _routes.HasService(path));
            else if (_browsers.Validate(request) is { } rejection) await HttpReply.Failure(rejection).SendAsync(context);
            else if (_pages.Find(path) is { } page) await ServePageAsync(context, page);
            else if (JsonGateway.Owns(path)) await _gateway.RespondAsync(context);
            else if (HttpMethods.IsGet(request.Method) && PageFile.Find(path) is { } file) await file.SendAsync(context);
            else await HttpReply.NotFound(isGatewayPath: false).SendAsync(context);
        }
        catch (Exception error) when (error.IsClientDisconnect(context))
        {
            // The client has disconnected, so no response is needed.
        }
    }

    private static async Task ServePageAsync(HttpContext context, Func<HttpContext, Task<HttpReply>> page)
    {
        var reply = HttpMethods.IsGet(context.Request.Method) ? await page(context) : HttpReply.MethodNotAllowed("GET");
        await reply.SendAsync(context);
    }
}
