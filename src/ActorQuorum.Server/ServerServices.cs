using ActorQuorum.Configuration;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Dashboard;
using ActorQuorum.Server.Debug;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Locks;
using ActorQuorum.Server.Metrics;
using ActorQuorum.Server.Solo;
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

/// <summary>All gRPC services of a node. A service that is added here is also available to the JSON gateway.</summary>
internal sealed class ServerServices : IDisposable
{
    // Size limits for messages on request streams. They are small because gRPC buffers each message until it is complete, and only
    // its connection is charged for that.
    private const int LeaseMessageBytes = 1 << 10;
    private const int HealthMessageBytes = 1 << 10;
    private const int WatchMessageBytes = 64 << 10;
    private const int CallsMessageBytes = 64 << 10;

    private readonly ServiceCollection _registrations = new();
    private readonly List<Action<IEndpointRouteBuilder>> _endpoints = [];
    private readonly CallInterceptor _interceptor;
    private readonly OverviewService _overview;
    private ServiceProvider? _provider;

    public ServerServices(
        IQuorumNode node, LimitOptions limits, ServerOptions server, int messageLimitBytes, MemoryBudget budget, AdminAddress? admin,
        bool? isTls, CallDrain drain, ServerInstruments instruments, TimeProvider time, ILogger log)
    {
        Startup = new(node, limits.RequestTimeout, time);
        var access = new CallAccess(node, time, admin, log, Startup)
        {
            Tokens = new(time) { IdleTime = server.TokenIdleTime, MaxAge = server.TokenMaxAge },
            AllowsRemoteAdministration = server.AllowsRemoteAdministration,
        };
        Clients = new SlowClientGuard(time, log);
        Streams = new(budget, access);
        _interceptor = new CallInterceptor(access, Startup, Clients, log);
        Methods = new GatewayMethods(_interceptor);
        var memory = new AnswerMemory(budget, time);
        Keys = new(node, access, limits.RequestSizeBytes, memory) { MaxTxnOperations = server.MaxTxnOperations };
        Add(Keys, KeyValueBase.BindService);
        var keepAlives = new KeepAliveStreams(Streams.Spare, Math.Max(1, limits.PendingRequests / 4), Clients);
        Add(new LeaseService(node, access, memory, keepAlives), Lease.BindService);
        var watches = new WatchServiceOptions
        {
            EventMemory = budget, SpareMemory = Streams.Spare, WatchMemory = Streams.Watches, ProgressPeriod = server.ProgressInterval,
        };
        Add(new WatchService(node, access, watches, time), WatchBase.BindService);
        Add(new ClusterService(node, access, isTls), Cluster.BindService);
        Add(new AuthService(node, access, new PasswordQueue()), Etcd.Wire.Auth.BindService);
        Add(new MaintenanceService(node, time), Maintenance.BindService);
        if (IServedNode.Of(node) is not null)
        {
            CandidateCall CreateCall(ServerCallContext context) => new(new(node) { Caller = access.GetCaller(context) }, drain);
            Add(new LockService(node, CreateCall), Etcd.Wire.V3Lock.Lock.BindService);
            Add(new ElectionService(node, memory, Clients, CreateCall), Election.BindService);
        }

        Add(new WriteService(node, access, memory), Etcd.Wire.Writes.BindService);
        var streamed = new StreamedCalls(Keys, instruments, log);
        Add(new CallService(streamed, access, Startup, drain, budget, Clients), Etcd.Wire.Calls.BindService);
        Add(new DebugService(node), Debug.Wire.Debug.BindService);
        _overview = new(node, access, time, isEmbedded: isTls is null);
        Add(_overview, Dashboard.Wire.Overview.BindService);
        Add(new SoloService(node), Solo.Wire.Solo.BindService);
        Add(new LostKeyService(node), Solo.Wire.LostKeys.BindService);
        var health = new HealthService(new(node, drain), drain, time);
        Map(health, health);
        AddGrpc(messageLimitBytes);
    }

    public KeyValueService Keys { get; }

    public StartupGate Startup { get; }

    public SlowClientGuard Clients { get; }

    public StreamBudgets Streams { get; }

    public GatewayMethods Methods { get; }

    public IServiceProvider Provider => _provider ??= _registrations.BuildServiceProvider();

    public GrpcRoutes BuildRoutes() => new(Provider, endpoints => _endpoints.ForEach(map => map(endpoints)));

    public void Dispose()
    {
        Startup.Dispose();
        _overview.Dispose();
        _provider?.Dispose();
    }

    private static GrpcServiceOptions Limit(GrpcServiceOptions options, int messageBytes)
    {
        (options.MaxReceiveMessageSize, options.CompressionProviders) = (messageBytes, [new LimitedGzip(messageBytes)]);
        return options;
    }

    private void Add<TService>(TService service, Action<ServiceBinderBase, TService> bind)
        where TService : class
    {
        Map(service, new ServiceMethods<TService>(service, bind, _interceptor));
        bind(Methods, service);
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
        // Disable gRPC's logging, which would report every rejected call. The interceptor logs internal errors instead.
        _registrations.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);
        _registrations.AddSingleton(typeof(ILogger<>), typeof(NullLogger<>));
        _registrations.AddGrpc(options => Limit(options, messageLimitBytes).IgnoreUnknownServices = true)
            .AddServiceOptions<LeaseService>(options => Limit(options, LeaseMessageBytes))
            .AddServiceOptions<HealthService>(options => Limit(options, HealthMessageBytes))
            .AddServiceOptions<CallService>(options => Limit(options, CallsMessageBytes))
            .AddServiceOptions<WatchService>(options => Limit(options, WatchMessageBytes));

        // Remove gRPC's default method provider, which would register all methods again without the interceptor.
        _registrations.RemoveAll(typeof(IServiceMethodProvider<>));
    }
}
