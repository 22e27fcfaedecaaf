using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Processes;
using Grpc.Core;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// The gRPC channel that the production client uses in a simulation, in place of HTTP/2. It sends each call over the simulated network, and
/// reports failures with the same status codes as Grpc.Net.Client.
/// </summary>
internal sealed class SimulatedChannel(
    ClientRouter router, ClientLink link, Func<SimulatedProcess> process, string address, TokenSource? tokens,
    ClusterHeaderSource getClusterFingerprint)
    : CallInvoker, IChannel
{
    /// <summary>A task that never completes, because a simulated response arrives in one piece, with no headers before it.</summary>
    private static readonly Task<Metadata> s_noHeaders = new TaskCompletionSource<Metadata>().Task;

    private readonly CancellationTokenSource _closed = new();

    /// <summary>The server at the other end of the current connection, or null if there is no connection.</summary>
    private SimulatedServer? _server;
    private uint _connectionAttempts;
    private TimeSpan _openingDeadline;

    public CallInvoker Calls => this;

    public bool HasEverConnected { get; private set; }

    /// <summary>Whether the connection is new and has neither received a response nor reached the connect timeout.</summary>
    public bool IsOpening => _server is not null && router.Cluster.Now < _openingDeadline;

    public long ReceivedBytes => 0;

    public void Reconnect() => _server = null;

    public void Dispose() => _closed.Cancel();

    /// <summary>
    /// Makes a call that must work during thread pool starvation, such as a lease keep-alive. It uses callbacks instead of awaits, so it
    /// runs entirely in the current simulated process, which represents the client's dedicated threads.
    /// </summary>
    public void CallWithoutPool(UrgentCall urgent)
    {
        var options = new CallOptions(deadline: Scheduler.UtcNow + urgent.Timeout);
        var call = new SimulatedCall(router, link, SimulatedProcess.Current, options, CancellationToken.None);
        byte[]? received = null;
        call.ResponseReceived = response => received ??= response ?? [];
        call.Ended = () => urgent.Done(received);
        if (_closed.IsCancellationRequested || router.Dial(address, urgent.DialNumber) is not { IsRunning: true } node)
        {
            call.Cancel();
            return;
        }

        Metadata headers = [.. WatchProtocol.RequireLeader];
        if (urgent.Token is not null) headers.Add("authorization", urgent.Token);
        if (urgent.Cluster is { } cluster) headers.Add(ClusterFingerprint.Header, cluster.ToString());
        call.Open(router.GetServer(node), urgent.Method, headers, onBroken: static () => { });
        call.Send(requests => requests.Add(urgent.Request));
        call.Send(requests => requests.End());
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        var call = AsyncDuplexStreamingCall(method, host, options);
        _ = call.RequestStream.WriteAsync(request);
        return new(ReadAsync(), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);

        async Task<TResponse> ReadAsync()
        {
            await call.ResponseStream.MoveNext().AnyContext();
            return call.ResponseStream.Current;
        }
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options)
    {
        ObjectDisposedException.ThrowIf(_closed.IsCancellationRequested, this);
        var call = new SimulatedCall(router, link, process(), options, _closed.Token);
        _ = OpenAsync(call, method.FullName, [.. options.Headers ?? []]);
        return new(
            new RequestWriter<TRequest>(call, method.RequestMarshaller), call.Responses.Read(method.ResponseMarshaller),
            s_noHeaders, () => throw new NotSupportedException(), () => Metadata.Empty, call.Cancel);
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    private static RpcException NotConnected(string reason) =>
        new(new(StatusCode.Unavailable, "", new NotConnectedException(reason, cause: null, isTlsError: false)));

    private async Task OpenAsync(SimulatedCall call, string method, Metadata headers)
    {
        try
        {
            if (headers.Get(ClusterFingerprint.Header) is null && getClusterFingerprint() is { } fingerprint)
                headers.Add(ClusterFingerprint.Header, fingerprint);
            var isProbe = headers.Get(IChannel.ProbeHeader) is not null;
            var token = tokens is null ? null : await tokens(method, isProbe, CancellationToken.None).AnyContext();
            if (token is not null) headers.Add("authorization", token);
            if (call.Responses.HasEnded) return;
            var server = await ConnectAsync().AnyContext();
            if (call.Responses.HasEnded) return;

            // The first response ends the opening phase (see IsOpening), and a broken connection clears the server. Both callbacks do
            // nothing if the channel has connected to another server in the meantime.
            call.ResponseReceived = _ => _openingDeadline = _server == server ? default : _openingDeadline;
            call.Open(server, method, headers, onBroken: () => _server = _server == server ? null : _server);
        }
        catch (RpcException error)
        {
            call.End(error.Status, error.Trailers);
        }
        catch (ObjectDisposedException)
        {
            call.Cancel();
        }
    }

    private async Task<SimulatedServer> ConnectAsync()
    {
        var isProxy = router.Kind == ClientRouterKind.Proxy;

        // The client notices that the server has stopped only if the connection reset can reach it. A proxy chooses a node for every call.
        var isNew = _server is null || (_server.Process.IsStopped && link.Reaches(_server.Node));
        if (!isNew && !isProxy) return _server!;

        var node = router.Dial(address, _connectionAttempts++);
        if (isNew && node is not null && !await WaitForHandshakeAsync(node).AnyContext()) throw NotConnected("no connection in 2 s");
        HasEverConnected |= isProxy;
        if (node is not { IsRunning: true }) throw isProxy ? NonGrpcResponse.ToException(503) : NotConnected("Connection refused");

        HasEverConnected = true;
        if (isNew) _openingDeadline = router.Cluster.Now + Dialer.Timeout;
        return _server = router.GetServer(node);
    }

    /// <summary>Simulates the TCP handshake, which is retransmitted once after a second. Returns false if both attempts are lost.</summary>
    private async Task<bool> WaitForHandshakeAsync(SimulatedNode node)
    {
        for (var attempt = 0; attempt < 2; attempt++)
        {
            if (link.Reaches(node)) return true;
            if (link.ResetsConnections) throw NotConnected("Connection refused");
            await Task.Delay(Dialer.Timeout / 2, Scheduler.Time).AnyContext();
        }

        return false;
    }

    private sealed class RequestWriter<T>(SimulatedCall call, Marshaller<T> marshaller) : IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message)
        {
            var bytes = EncodedMessage.Encode(message, marshaller).Bytes.ToArray();
            call.Send(requests => requests.Add(bytes));
            return Task.CompletedTask;
        }

        public Task CompleteAsync()
        {
            call.Send(requests => requests.End());
            return Task.CompletedTask;
        }
    }
}
