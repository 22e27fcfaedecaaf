using System.Runtime.CompilerServices;
using ActorQuorum.Configuration;
using ActorQuorum.GenericHost;
using ActorQuorum.Node;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.Server.Debug.Wire;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Server.Etcd.Wire.V3Lock;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Solo.Wire;
using Google.Protobuf.Reflection;
using Grpc.Health.V1;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Endpoints;

/// <summary>
/// Implements <c>MapActorQuorum</c> and <c>MapActorQuorumDashboard</c>: it serves a node's <see cref="EtcdApi"/> from the host
/// application's own Kestrel, instead of from a separate port. It starts after the node and stops with the host.
/// </summary>
internal sealed class HostedApi : IDisposable
{
    private static readonly FileDescriptor[] s_services =
    [
        ServicesReflection.Descriptor, V3LockReflection.Descriptor, V3ElectionReflection.Descriptor, DebugReflection.Descriptor,
        SoloReflection.Descriptor, OverviewReflection.Descriptor, WriteServiceReflection.Descriptor, HealthReflection.Descriptor,
        LostKeysReflection.Descriptor, RevisionsReflection.Descriptor,
    ];

    private readonly IServiceProvider _services;
    private readonly NodeOptions _options;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _log;
    private readonly Lazy<EtcdApi> _api;
    private readonly CancellationTokenSource _abort = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // One instance per node, shared if the host maps both the API and the web page.
    private static readonly ConditionalWeakTable<LazyNodeStarter, HostedApi> s_apis = [];

    /// <summary>The API itself is created once the host has started, or on the first request if that comes earlier.</summary>
    private HostedApi(IServiceProvider hostServices, NodeOptions options)
    {
        var hasOwnServer = hostServices.GetService<HostedServer>() is not null;
        RejectStandaloneSettings(options.Server, hasOwnServer);
        AcceptUrlsAsAuthority(hostServices);
        _services = hostServices;

        // hasOwnServer means that the application has also called AddActorQuorumServer, which serves the API on a separate port. That
        // server already exports the metrics, so this instance must not.
        _options = hasOwnServer ? options with { Metrics = new() } : options;
        _loggers = hostServices.GetRequiredService<ILoggerFactory>();
        _log = _loggers.CreateLogger<EtcdServer>();
        _api = new(Create);
        var lifetime = hostServices.GetRequiredService<IHostApplicationLifetime>();
        if (!Scheduler.IsSimulated) lifetime.ApplicationStarted.Register(() => OnStarted(hasOwnServer));
        lifetime.ApplicationStopping.Register(() => _ = DrainAsync());
        lifetime.ApplicationStopped.Register(Dispose);
    }

    /// <summary>The route patterns of the gRPC services and the JSON gateway.</summary>
    public static IEnumerable<string> ApiPaths =>
    [
        .. s_services.SelectMany(file => file.Services).Select(service => $"/{service.FullName}/{{method}}"),
        GatewayRoutes.Prefix + "{**path}", GatewayRoutes.LegacyPrefix + "{**path}",
    ];

    /// <exception cref="InvalidOperationException">No node is registered, or it has settings that need a standalone server.</exception>
    public static HostedApi GetOrCreate(IServiceProvider hostServices) => hostServices.GetService<LazyNodeStarter>() is { } start
        ? s_apis.GetValue(start, _ => new(hostServices, start.Options))
        : throw new InvalidOperationException(
            "There is no node to serve: call builder.Services.AddActorQuorum(builder.Configuration) first.");

    /// <summary>Handles a request whose path starts with the web page's route prefix.</summary>
    /// <param name="context">The request.</param>
    /// <param name="path">The path below the prefix. Null for the prefix itself.</param>
    public async Task HandleAsync(HttpContext context, string? path)
    {
        var request = context.Request;
        var (fullPath, rest) = (request.Path, "/" + path);
        if (!fullPath.Value!.EndsWith(rest, StringComparison.Ordinal))
        {
            // The page uses relative URLs, so its own URL must end with a slash.
            context.Response.Redirect(fullPath.Value[(fullPath.Value.LastIndexOf('/') + 1)..] + "/");
            return;
        }

        var prefix = request.PathBase;
        (request.PathBase, request.Path) = (prefix.Add(new PathString(fullPath.Value[..^rest.Length])), new(rest));
        try
        {
            await HandleAsync(context);
        }
        finally
        {
            (request.PathBase, request.Path) = (prefix, fullPath);
        }
    }

    public async Task HandleAsync(HttpContext context)
    {
        if (Scheduler.IsSimulated) throw new NotSupportedException("The TestKit does not serve this API over HTTP. Use a QuorumClient.");
        var api = _api.Value;

        // Disable Kestrel's body size limit, which would apply to a whole watch stream. The API limits each message instead.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } body) body.MaxRequestBodySize = null;
        var (endpoint, services) = (context.GetEndpoint(), context.Features.Get<IServiceProvidersFeature>());
        using var abortRegistration = _abort.Token.UnsafeRegister(static context => ((HttpContext)context!).Abort(), context);
        try
        {
            // The API has its own services and its own routes.
            context.SetEndpoint(null);
            context.Features.Set<IServiceProvidersFeature>(api);
            await api.HandleAsync(context);

            // Kestrel flushes buffered output when the request ends, but middleware that wraps the body, such as UseHttpLogging, would drop
            // it.
            if (!context.WritesToKestrel()) await context.Response.BodyWriter.FlushAsync(CancellationToken.None);

            // Yield before returning to the host's middleware, which may block. The node completes many requests in a row on the current
            // thread, so blocking it would delay their responses.
            await Task.Yield();
        }
        finally
        {
            context.Features.Set(services);
            context.SetEndpoint(endpoint);
        }
    }

    public void Dispose()
    {
        if (_api.IsValueCreated) _api.Value.Dispose();
        _stopped.TrySetResult();
    }

    /// <summary>
    /// Throws if a setting would have no effect on the application's Kestrel. The two listen settings are allowed if the node also has its
    /// own server, which uses them.
    /// </summary>
    private static void RejectStandaloneSettings(ServerOptions server, bool hasOwnServer)
    {
        var setting = server.Tls is not null ? "server.tls"
            : server.AdminAddress is not null ? "server.admin-address"
            : server.ListenAddresses.Count > 0 && !hasOwnServer ? "server.listen"
            : server.MonitoringAddresses.Count > 0 && !hasOwnServer ? "server.monitoring-listen"
            : null;
        if (setting is null) return;
        throw new InvalidOperationException(
            $"{setting} cannot be used with MapActorQuorum, because the application's own Kestrel accepts the connections. "
            + "Remove it from the node's settings and configure Kestrel, or use only AddActorQuorumServer.");
    }

    /// <summary>
    /// Makes Kestrel accept a URL in the <c>:authority</c> header, which etcdctl 3.4 sends instead of host:port for some commands.
    /// </summary>
    private static void AcceptUrlsAsAuthority(IServiceProvider hostServices)
    {
        var kestrel = hostServices.GetRequiredService<IOptions<KestrelServerOptions>>().Value;
        var other = kestrel.RequestHeaderEncodingSelector;
        kestrel.RequestHeaderEncodingSelector = header => AuthorityEncoding.ForHeader(header) ?? other(header);
    }

    private EtcdApi Create()
    {
        var kestrel = _services.GetRequiredService<IOptions<KestrelServerOptions>>().Value.Limits;
        return new(
            _services.GetRequiredService<IQuorumNode>(), _options.Limits, _options.Metrics, _options.Server, admin: null, remote: null,
            isTls: null,
            new(kestrel.Http2.MaxStreamsPerConnection, kestrel.MaxConcurrentConnections ?? long.MaxValue, _log, TimeProvider.System),
            TimeProvider.System, _log, _loggers);
    }

    /// <summary>
    /// At shutdown, cancels watches and lock waits, gives the other calls a short time to finish, and then aborts any that remain. Kestrel
    /// would otherwise wait for open watches until its own timeout.
    /// </summary>
    private async Task DrainAsync()
    {
        if (_api.IsValueCreated && _api.Value.Calls is var calls)
        {
            var wait = new DrainWait(
                _services.GetRequiredService<IQuorumNode>(), CallDrain.Timeout, TimeProvider.System, CancellationToken.None);
            calls.EndLongCalls();
            if (!await calls.WaitAsync(wait, _stopped.Task)) await _stopped.Task.EndsWithinAsync(CallDrain.SendTime);
        }

        await _abort.CancelAsync();
        await _stopped.Task;
        _abort.Dispose();
    }

    private void OnStarted(bool hasOwnServer)
    {
        // Create the API now, so that metrics are exported even if no request ever arrives.
        _ = _api.Value;
        var client = _options.Members.FirstOrDefault(member => member.Name == _options.Name)?.ClientAddress ?? "";
        var addresses = _services.GetService<IServer>()?.Features.Get<IServerAddressesFeature>()?.Addresses ?? [];

        // Log a hint if the member advertises a client port on which this application does not listen.
        var port = client[(client.LastIndexOf(':') + 1)..];
        if (!hasOwnServer && client.Length > 0 && addresses.Count > 0
            && !addresses.Any(address => address.TrimEnd('/').EndsWith($":{port}", StringComparison.Ordinal)))
        {
            _log.LogInformation(
                "{Node} reports the client address {Client}, but this application is listening on {Addresses}. "
                + "If clients cannot connect, make the client address match a listening address",
                _options.Name, client, string.Join(", ", addresses));
        }
    }
}
