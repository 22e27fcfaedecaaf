using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Listening;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server;

/// <summary>
/// A placeholder server that listens on a node's client and monitoring addresses while the node loads its data, so that an orchestrator
/// does not kill a node that starts slowly. Liveness probes succeed, and all other requests fail with a description of the startup
/// progress. Dispose it before the <see cref="EtcdServer"/> starts.
/// </summary>
internal sealed class StartupPlaceholderServer(Func<string> describeProgress) : IHttpApplication<HttpContext>, IAsyncDisposable
{
    private const int MaxConnections = 32;

    private static readonly TimeSpan s_closeTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>A gRPC message with <c>HealthCheckResponse.status = SERVING</c>.</summary>
    private static readonly byte[] s_serving = [0, 0, 0, 0, 2, 1 << 3, 1];

    private readonly List<PortListener> _listeners = [];

    /// <summary>Ignores addresses and certificates that cannot be used, because the <see cref="EtcdServer"/> reports them.</summary>
    public async Task ListenAsync(NodeOptions options, CancellationToken cancellationToken)
    {
        var client = options.Members.Single(member => member.Name == options.Name).ClientAddress;
        await ListenAsync(options.Server.MonitoringAddresses.Select(ListenAddress.ForMonitoring), tls: null);
        await ListenAsync(ListenAddress.ForClients(options.Name, client, options.Server.ListenAddresses), options.Server.Tls);

        async Task ListenAsync(IEnumerable<ListenAddress> addresses, ServerTlsOptions? tls)
        {
            var (log, time) = (NullLogger.Instance, TimeProvider.System);
            var rejectionLogger = new RejectedConnectionLogger(log, time);
            try
            {
                var resolved = await ListenAddress.ResolveAllAsync(
                    addresses.Select(address => address with { ResolveTimeout = TimeSpan.FromSeconds(1) }), log, cancellationToken);
                var listener = new PortListener(
                    options.Limits, MaxConnections, tls is null ? null : new(tls, rejectionLogger, log, time), rejectionLogger,
                    NullLoggerFactory.Instance);
                _listeners.Add(listener);
                foreach (var address in resolved) listener.Add(address);
                await listener.StartAsync(this, cancellationToken);
            }
            catch (Exception e) when (e is IOException or ArgumentException or OperationCanceledException)
            {
                // Continue without this listener. The startup progress is still logged.
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        using var abort = new CancellationTokenSource(s_closeTimeout);
        foreach (var listener in _listeners)
        {
            await listener.CloseAsync(abort.Token);
            listener.Dispose();
        }
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    public void DisposeContext(HttpContext context, Exception? exception)
    {
    }

    public Task ProcessRequestAsync(HttpContext context)
    {
        const int Unavailable = StatusCodes.Status503ServiceUnavailable;
        if (GrpcMiddleware.IsGrpc(context.Request)) return RespondToGrpcAsync(context);

        // Make a browser reload until the dashboard is available.
        if (context.Request.Path == "/") context.Response.Headers["Refresh"] = "2";
        var reply = context.Request.Path.Value switch
        {
            "/livez" or "/livez/serializable_read" => MonitorPages.ToReply(problem: null),
            "/readyz" => MonitorPages.ToReply($"member failed: {describeProgress()}"),
            "/health" =>
                MonitorPages.ToHealthReply(context.Request.Query["serializable"] == "true" ? null : $"STARTING {describeProgress()}", []),
            "/" or "/metrics" => HttpReply.Text(Unavailable, $"{describeProgress()}\n"),
            _ => HttpReply.Failure(ErrorTable.TryAgain(describeProgress())),
        };
        return reply.SendAsync(context);
    }

    private static async Task<bool> IsLivenessCheckAsync(HttpRequest request)
    {
        const int MaxBytes = 64;
        if (request.Path != "/grpc.health.v1.Health/Check") return false;
        var message = new byte[MaxBytes];
        await request.Body.ReadAtLeastAsync(message, MaxBytes, throwOnEndOfStream: false, request.HttpContext.RequestAborted);
        return Encoding.ASCII.GetString(message).Contains(HealthService.Liveness, StringComparison.Ordinal);
    }

    /// <summary>
    /// Detects writes from etcd's Go client, which balances round-robin over all open ports. They need the <see cref="ErrorTable.NotSent"/>
    /// error, or they would fail although other members are serving.
    /// </summary>
    private static bool IsGoWrite(HttpRequest request) =>
        request.Headers.UserAgent.ToString().Contains("grpc-go/", StringComparison.Ordinal)
        && request.Path.Value is "/etcdserverpb.KV/Put" or "/etcdserverpb.KV/DeleteRange" or "/etcdserverpb.KV/Txn"
            or "/etcdserverpb.KV/Compact" or "/etcdserverpb.Auth/Authenticate";

    private async Task RespondToGrpcAsync(HttpContext context)
    {
        var response = context.Response;
        if (await IsLivenessCheckAsync(context.Request))
        {
            response.ContentType = "application/grpc";
            await response.Body.WriteAsync(s_serving, context.RequestAborted);
            response.AppendTrailer("grpc-status", "0");
            return;
        }

        GrpcMiddleware.Reject(response, IsGoWrite(context.Request) ? ErrorTable.NotSent : ErrorTable.TryAgain(describeProgress()));
    }
}
