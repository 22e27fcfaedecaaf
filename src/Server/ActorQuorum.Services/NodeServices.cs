using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Debug;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Server.Handling;
using ActorQuorum.Server.Locks;
using ActorQuorum.Server.Metrics;
using ActorQuorum.Server.Solo;
using ActorQuorum.Server.Streamed;
using ActorQuorum.Server.Watches;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server;

/// <summary>Exposes the methods of a gRPC service to clients. Both the Kestrel server and the simulator implement it.</summary>
internal interface IServiceRegistry
{
    void Add<TService>(TService service, Action<ServiceBinderBase, TService> bind)
        where TService : class;
}

/// <summary>The dependencies that the services get from the server, real or simulated, that hosts them.</summary>
/// <param name="Budget">The memory budget that all clients share.</param>
/// <param name="Instruments">The metrics of client calls.</param>
/// <param name="Time">The clock.</param>
/// <param name="Log">The server's log.</param>
internal sealed record ServiceHost(MemoryBudget Budget, ServerInstruments Instruments, TimeProvider Time, ILogger Log)
{
    /// <summary>Creates the audit logger and the slow-request logger.</summary>
    public ILoggerFactory Loggers { get; init; } = NullLoggerFactory.Instance;

    /// <summary>Tests whether a local endpoint is the admin address. Null if the server has no separate admin address.</summary>
    public Func<IPEndPoint?, bool>? IsAdminAddress { get; init; }

    /// <summary>Null if the host decides who may connect, as an application does with its own authorization.</summary>
    public RemoteAccess? RemoteAccess { get; init; }

    /// <summary>Whether the member list reports client URLs with https. If this is null, they get the scheme of the current call.</summary>
    public bool? IsTls { get; init; }

    /// <summary>Cancelled when the node begins to stop.</summary>
    public CancellationToken Stopping { get; init; }

    /// <summary>Canceled when the shutdown terminates watches and lock waits.</summary>
    public CancellationToken LongCallsEnd { get; init; }
}

/// <summary>
/// The composition root of a node's client API: it creates etcd's gRPC services (KV, Watch, Lease and the others), ActorQuorum's own
/// services, and the access checks and limits that they share. It is independent of the transport, so both the Kestrel server and the
/// simulator use it.
/// </summary>
internal sealed class NodeServices : IDisposable
{
    private readonly IQuorumNode _node;
    private readonly ServiceHost _host;
    private readonly ResponseMemory _memory;
    private readonly WatchServiceOptions _watches;
    private readonly SharedBatches _batches;
    private readonly LockWaiterLimits _lockWaiters;
    private readonly AuditLog _audit;

    public NodeServices(IQuorumNode node, LimitOptions limits, ServerOptions server, ServiceHost host)
    {
        _node = node;
        _host = host;
        _memory = new(host.Budget, host.Time);
        Startup = new(node, host.Time);
        Leader = new(node, host.Time);
        _audit = new(host.Loggers.CreateLogger(LogCategory.Audit), host.Time);
        SlowRequests = new(host.Loggers.CreateLogger(LogCategory.SlowRequests), server, host.Time);
        Access = new(node, host.Time, host.IsAdminAddress, _audit, Startup)
        {
            Tokens = new(host.Time) { IdleTime = server.TokenIdleTime, MaxAge = server.TokenMaxAge },
            AllowsRemoteAdministration = server.AllowsRemoteAdministration,
        };
        Clients = new(host.Time, host.Log);
        Errors = new(Clients, host.Log);
        Streams = new(host.Budget, Access);
        DrainGate = new(node, host.RemoteAccess, host.Time);
        Handler = new(Access, Startup, Leader, DrainGate, Errors, _audit);
        Keys = new(node, Access, limits.RequestSizeBytes, _memory, _audit) { MaxTxnOperations = server.MaxTxnOperations };

        // Lease renewals may take at most a quarter of the node's pending requests.
        Leases = new(node, Access, _memory, new(Streams.Spare, Math.Max(1, limits.PendingRequests / 4), Clients, DrainGate));
        _watches = new()
        {
            EventMemory = host.Budget, SpareMemory = Streams.Spare, WatchMemory = Streams.Watches, ProgressPeriod = server.ProgressInterval,
            Stopping = host.Stopping,
        };
        _batches = new(_watches, host.Time);
        _lockWaiters = new(host.Budget, limits);
    }

    public StartupGate Startup { get; }

    /// <summary>Enforces etcd's require-leader header.</summary>
    public LeaderRequirement Leader { get; }

    /// <summary>Sends clients to other members while this member is unhealthy or removed.</summary>
    public DrainGate DrainGate { get; }

    public CallAccess Access { get; }

    /// <summary>Writes responses with backpressure, and disconnects clients that stop reading.</summary>
    public SlowClientGuard Clients { get; }

    public CallErrors Errors { get; }

    public SlowRequestLogger SlowRequests { get; }

    public StreamBudgets Streams { get; }

    public CallHandler Handler { get; }

    public KeyValueService Keys { get; }

    public LeaseService Leases { get; }

    public void AddTo(IServiceRegistry registry)
    {
        var streamed = new StreamedCallExecutor(Keys, _host.Instruments, Errors, _audit, SlowRequests);
        registry.Add(Keys, KeyValueBinding.BindService);
        registry.Add(Leases, LeaseBinding.BindService);
        registry.Add(new WatchService(_node, Access, _watches, _batches, _audit, _host.Time), WatchBinding.BindService);
        registry.Add(new ClusterService(_node, Access, _host.IsTls), Cluster.BindService);
        registry.Add(new AuthService(_node, Access, new PasswordQueue()), Etcd.Wire.Auth.BindService);
        registry.Add(new MaintenanceService(_node, Access, _host.Time), Maintenance.BindService);

        // Locks and elections need watches, which only a node that implements IServedNode provides.
        if (IServedNode.Of(_node) is not null)
        {
            registry.Add(new LockService(_node, CreateWaiter), Etcd.Wire.V3Lock.Lock.BindService);
            registry.Add(new ElectionService(_node, Access, _memory, Clients, CreateWaiter), Election.BindService);
        }

        registry.Add(new WriteService(_node, Access, _memory), Writes.BindService);
        registry.Add(
            new CallService(streamed, Access, Startup, DrainGate, _host.Budget, Clients, _host.Stopping), Etcd.Wire.Calls.BindService);

        // Operator tools: dumping the Raft state, making this node a single-node cluster ("solo"), discarding keys whose values are
        // lost, and skipping revisions.
        registry.Add(new DebugService(_node), Debug.Wire.Debug.BindService);
        registry.Add(new SoloService(_node), Solo.Wire.Solo.BindService);
        registry.Add(new LostKeyService(_node), Solo.Wire.LostKeys.BindService);
        registry.Add(new RevisionService(_node), Solo.Wire.Revisions.BindService);
    }

    public void Dispose()
    {
        Startup.Dispose();
        DrainGate.Dispose();
        _batches.Dispose();
        _audit.Dispose();
        SlowRequests.Dispose();
    }

    private LockWaiterCall CreateWaiter(ServerCallContext context) =>
        new(new(_node) { Caller = Access.GetCaller(context) }, ClientCall.Of(context), _lockWaiters, _host.LongCallsEnd);
}
