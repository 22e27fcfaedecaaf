using ActorQuorum.Server.Dashboard;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Handling;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Streamed;
using ActorQuorum.Server.Watches;
using Grpc.AspNetCore.Server;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server;

/// <summary>
/// Registers all gRPC services of a node with ASP.NET Core gRPC, in a private service container that <see cref="EtcdApi"/> owns. A service
/// that is added here is also available to the JSON gateway.
/// </summary>
internal sealed class ServerServices : IServiceRegistry, IDisposable
{
    // Size limits for messages on request streams. They are small because gRPC buffers each message until it is complete, and that memory
    // counts only against the connection's budget.
    private const int LeaseMessageBytes = 1 << 10;
    private const int HealthMessageBytes = 1 << 10;
    private const int WatchMessageBytes = 64 << 10;
    private const int CallsMessageBytes = 64 << 10;

    private readonly ServiceCollection _registrations = new();
    private readonly List<Action<IEndpointRouteBuilder>> _endpoints = [];
    private readonly CallHandler _handler;
    private ServiceProvider? _provider;

    public ServerServices(IQuorumNode node, NodeServices services, ServiceHost host, int messageLimitBytes, CallDrain drain)
    {
        _handler = services.Handler;
        Methods = new(_handler);
        services.AddTo(this);
        var overview = new OverviewService(node, services.Access, host.Time, isEmbedded: host.IsTls is null, host.Stopping);
        Add(overview, Dashboard.Wire.Overview.BindService);
        Add(new LockListService(node, services.Access), Dashboard.Wire.Locks.BindService);
        Add(new LogOutService(node, services.Access), Dashboard.Wire.Logins.BindService);
        var health = new HealthService(new(node, drain), drain, host.Time);
        Map(health, health);
        AddGrpc(messageLimitBytes);
    }

    public GatewayMethods Methods { get; }

    public IServiceProvider Provider => _provider ??= _registrations.BuildServiceProvider();

    public GrpcRoutes BuildRoutes() => new(Provider, endpoints => _endpoints.ForEach(map => map(endpoints)));

    public void Add<TService>(TService service, Action<ServiceBinderBase, TService> bind)
        where TService : class
    {
        Map(service, new ServiceMethods<TService>(service, bind, _handler));
        bind(Methods, service);
    }

    public void Dispose() => _provider?.Dispose();

    private static GrpcServiceOptions Limit(GrpcServiceOptions options, int messageBytes)
    {
        (options.MaxReceiveMessageSize, options.CompressionProviders) = (messageBytes, [new LimitedGzip(messageBytes)]);
        return options;
    }

    private void Map<TService>(TService service, IServiceMethodProvider<TService> methods)
        where TService : class
    {
        _registrations.AddSingleton(service);
        _registrations.AddSingleton(methods);
        _endpoints.Add(static endpoints => endpoints.MapGrpcService<TService>());
    }

    private void AddGrpc(int messageLimitBytes)
    {
        // Disable gRPC's logging, which would report every rejected call. The handler logs internal errors instead.
        _registrations.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);
        _registrations.AddSingleton(typeof(ILogger<>), typeof(NullLogger<>));
        _registrations.AddGrpc(options => Limit(options, messageLimitBytes).IgnoreUnknownServices = true)
            .AddServiceOptions<LeaseService>(options => Limit(options, LeaseMessageBytes))
            .AddServiceOptions<HealthService>(options => Limit(options, HealthMessageBytes))
            .AddServiceOptions<CallService>(options => Limit(options, CallsMessageBytes))
            .AddServiceOptions<WatchService>(options => Limit(options, WatchMessageBytes));

        // Remove gRPC's default method provider, which would register all methods again without the handler.
        _registrations.RemoveAll(typeof(IServiceMethodProvider<>));
    }
}
