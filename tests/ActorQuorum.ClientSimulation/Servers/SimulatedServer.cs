using ActorQuorum.ClientSimulation.Wire;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using ActorQuorum.Server.Streamed;
using ActorQuorum.Server.Watches;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Processes;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Services = ActorQuorum.Server.Etcd.Wire;

namespace ActorQuorum.ClientSimulation.Servers;

/// <summary>The real services and interceptor of one process of a node, without Kestrel and the middleware for limits.</summary>
internal sealed class SimulatedServer : ServiceBinderBase, ILogger, IDisposable
{
    private readonly Dictionary<string, Func<ServedCall, Task>> _methods = [];
    private readonly CallDrain _drain = new();
    private readonly ServerInstruments _instruments;
    private readonly ProgramProcess _program;
    private readonly CallInterceptor _interceptor;
    private readonly LeaderRequirement _leader;

    public SimulatedServer(ProgramHost host, SimulatedNode simulated)
    {
        var simulation = host.Cluster.Simulation;
        _program = new(host, $"the server of {simulated.Name}", new(simulation, new(simulation)) { Host = simulated.Process });
        var node = new ServedNode(host.Cluster, simulated);
        var time = _program.Time;
        var limits = new LimitOptions();
        var budget = MemoryBudget.Unlimited;
        var startup = new StartupGate(node, limits.RequestTimeout, time);
        var access = new CallAccess(node, time, startup: startup);
        var clients = new SlowClientGuard(time, this);
        var memory = new AnswerMemory(budget, time);
        var keys = new KeyValueService(node, access, limits.RequestSizeBytes, memory);
        _instruments = new(this, simulated.Name, budget);
        _interceptor = new(access, startup, clients, this);
        _leader = new(node, time);
        KeyValueBase.BindService(this, keys);
        WatchBase.BindService(this, new WatchService(node, access, new() { CatchUpGate = new(int.MaxValue) }, time));
        Services.Lease.BindService(this, new LeaseService(node, access, memory, new(budget, limits.PendingRequests, clients)));
        Services.Auth.BindService(this, new AuthService(node, access, new()));
        Services.Maintenance.BindService(this, new MaintenanceService(node, time));
        Services.Writes.BindService(this, new WriteService(node, access, memory));
        Services.Calls.BindService(this, new CallService(new(keys, _instruments, this), access, startup, _drain, budget, clients));
    }

    public SimulatedProcess Process => _program.Process;

    public void Serve(ServedCall call, Action<Status, Metadata> end) => _program.Start(async () =>
    {
        try
        {
            if (_leader.ShouldReject(call.Http.Request)) throw ErrorTable.NoLeader.ToException();
            await _methods[call.Method](call);
            await call.Http.Response.BodyWriter.FlushAsync();
            end(Status.DefaultSuccess, Metadata.Empty);
        }
        catch (RpcException error)
        {
            end(new(error.StatusCode, error.Status.Detail), error.Trailers);
        }
    });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) => _methods[method.FullName] = async call =>
    {
        var requests = call.Requests.Read(method.RequestMarshaller);
        await requests.MoveNext();
        var answer = await _interceptor.UnaryServerHandler(requests.Current, call, handler!);
        await new FrameWriter<TResponse>(call.Http.Response.BodyWriter, method.ResponseMarshaller).WriteAsync(answer);
        if (call.Http.Features.Get<LongAnswer>() is { } longAnswer) await call.Http.Response.BodyWriter.WriteAsync(longAnswer.Rest);
    };

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        _methods[method.FullName] = async call =>
        {
            await using var supervision = _leader.Supervise(call.Http);
            var answers = new FrameWriter<TResponse>(call.Http.Response.BodyWriter, method.ResponseMarshaller);
            await _interceptor.DuplexStreamingServerHandler(call.Requests.Read(method.RequestMarshaller), answers, call, handler!);
        };

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler)
    {
        // Only backups use this kind of method, and QuorumClient takes none.
    }

    /// <summary>A meter stays registered in the process until it is disposed.</summary>
    public void Dispose()
    {
        Process.Crash();
        _instruments.Dispose();
        _drain.Dispose();
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

    /// <summary>An internal error fails the run. The client would hide it by retrying.</summary>
    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? error, Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Error) Process.Lifetime.Fail(new InvalidOperationException(formatter(state, error), error));
    }
}
