using ActorQuorum.Platform;
using ActorQuorum.Server;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Metrics;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Processes;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// The gRPC server of one process of a simulated node. It runs the production services and request handler without Kestrel and its limits,
/// so that simulated applications exercise the real server code. <see cref="SimulatedCall"/> dispatches calls to it.
/// </summary>
#pragma warning disable CA1001 // The services end with their simulated process, and hold nothing outside the simulation.
internal sealed class SimulatedServer : ServiceBinderBase, IServiceRegistry, ILogger
#pragma warning restore CA1001
{
    private readonly Dictionary<string, (IMethod Method, Func<SimulatedServerCall, Task> HandleAsync)> _methods = [];
    private readonly ProgramProcess _program;
    private readonly NodeServices _services;

    public SimulatedServer(ProgramHost host, SimulatedNode node)
    {
        var simulation = host.Cluster.Simulation;
        Node = node;

        // The services run in a simulated process of their own, which pauses and ends with the node's process.
        _program = new(host, $"the server of {node.Name}", new(simulation, new(simulation)) { Host = node.Process });

        // Dispose the instruments at once, because their meter would otherwise stay registered in the test process. Disposed instruments
        // can still be called, but record nothing.
        using var instruments = new ServerInstruments(this, node.Name, MemoryBudget.Unlimited);

        var server = new ServiceHost(MemoryBudget.Unlimited, instruments, _program.Time, this);
        _services = new(new SimulatedNodeAdapter(host.Cluster, node), node.Options.Limits, node.Options.Server, server);
        _services.AddTo(this);
    }

    public SimulatedNode Node { get; }

    public SimulatedProcess Process => _program.Process;

    /// <summary>
    /// Runs the gRPC method at <paramref name="path"/>, and then calls <paramref name="end"/> with the status and the trailers.
    /// </summary>
    public void Serve(string path, SimulatedServerCall call, Action<Status, Metadata> end) => _program.Start(async () =>
    {
        try
        {
            var (method, handleAsync) = _methods[path];
            var rejection = _services.Startup.IsStarting ? await _services.Handler.WaitForStartAsync(call, method)
                : _services.Leader.ShouldReject(call) ? ErrorTable.NoLeader
                : Status.DefaultSuccess;
            if (rejection.StatusCode != StatusCode.OK) throw rejection.ToException();

            // Ends a stream that requires a leader when the node loses its leader.
            await using var supervision = method.Type == MethodType.Unary ? null : _services.Leader.Supervise(call);
            call.Begin(path, _program.Time);
            await handleAsync(call);

            // A handler may have left the bulk of a large response to be written directly to the body.
            await _services.Clients.WriteAsync(call, call.LargeResponse ?? default);
            end(Status.DefaultSuccess, Metadata.Empty);
        }
        catch (RpcException error)
        {
            end(new(error.StatusCode, error.Status.Detail), error.Trailers);
        }
        catch (OperationCanceledException) when (call.CancellationToken.IsCancellationRequested)
        {
            // The client has cancelled the call or disconnected, or its deadline has passed.
        }
        finally
        {
            call.End();
        }
    });

    public void Add<TService>(TService service, Action<ServiceBinderBase, TService> bind)
        where TService : class => bind(this, service);

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) => Add(method, async call =>
    {
        var requests = call.Requests.Read(method.RequestMarshaller);
        await requests.MoveNext(call.Aborted);
        var response = await _services.Handler.HandleAsync(requests.Current, call, handler!);
        await new FrameWriter<TResponse>(call.Body, method.ResponseMarshaller).WriteAsync(response);
    });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) => Add(method, call =>
    {
        var responses = new FrameWriter<TResponse>(call.Body, method.ResponseMarshaller);
        return _services.Handler.HandleAsync(call.Requests.Read(method.RequestMarshaller), responses, call, handler!);
    });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler)
    {
        // QuorumClient calls no method of this kind.
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

    /// <summary>Fails the run when the server logs an error, because the client would otherwise hide the error by retrying.</summary>
    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? error, Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Error) Process.Lifetime.Fail(new InvalidOperationException(formatter(state, error), error));
    }

    private void Add(IMethod method, Func<SimulatedServerCall, Task> handleAsync) => _methods[method.FullName] = (method, handleAsync);
}
