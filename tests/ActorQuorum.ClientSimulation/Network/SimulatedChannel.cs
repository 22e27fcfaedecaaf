using ActorQuorum.Client.Transport;
using ActorQuorum.ClientSimulation.Servers;
using ActorQuorum.ClientSimulation.Wire;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.ClientSimulation.Network;

/// <summary>Replaces HTTP/2 in a client. Its calls end with the statuses that Grpc.Net.Client gives.</summary>
internal sealed class SimulatedChannel(Entrance entrance, string client, string address, TokenSource? tokens) : CallInvoker, IChannel
{
    /// <summary>A message arrives whole, so no headers come before it.</summary>
    private static readonly Task<Metadata> s_noHeaders = new TaskCompletionSource<Metadata>().Task;

    private readonly CancellationTokenSource _closed = new();
    private SimulatedServer? _server;
    private int _dials;
    private TimeSpan _opensUntil;

    public CallInvoker Calls => this;

    public bool HasEverConnected { get; private set; }

    public bool IsOpening => _server is not null && entrance.Cluster.Now < _opensUntil;

    public long ReceivedBytes => 0;

    public void Reconnect() => _server = null;

    public void Dispose() => _closed.Cancel();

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
        var call = new SimulatedCall(entrance, client, options, _closed.Token);
        _ = OpenAsync(call, method.FullName, [.. options.Headers ?? []]);
        return new(
            new RequestWriter<TRequest>(call, method.RequestMarshaller), call.Answers.Read(method.ResponseMarshaller),
            s_noHeaders, () => throw new NotSupportedException(), () => Metadata.Empty, call.Dispose);
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    private async Task OpenAsync(SimulatedCall call, string method, Metadata headers)
    {
        try
        {
            var isProbe = headers.Get(IChannel.ProbeHeader) is not null;
            var token = tokens is null ? null : await tokens(method, isProbe, CancellationToken.None).AnyContext();
            if (token is not null) headers.Add("authorization", token);
            if (call.Answers.HasEnded) return;
            var server = Connect();
            call.Answered = () => _opensUntil = _server == server ? default : _opensUntil;
            call.Open(server, method, headers, onBroken: () => _server = _server == server ? null : _server);
        }
        catch (RpcException error)
        {
            call.End(error.Status);
        }
        catch (ObjectDisposedException)
        {
            call.Dispose();
        }
    }

    private SimulatedServer Connect()
    {
        var isProxy = entrance.Kind == EntranceKind.Proxy;
        var isNew = _server is null or { Process.IsStopped: true };
        if (isNew) _opensUntil = entrance.Cluster.Now + Dialer.Timeout;
        if (isProxy || isNew) _server = entrance.Dial(address, _dials++);
        HasEverConnected |= isProxy || _server is not null;
        return _server ?? throw new RpcException(isProxy
            ? new(StatusCode.Unavailable, "Bad gRPC response. HTTP status code: 503")
            : new(StatusCode.Unavailable, "", new NotConnectedException("Connection refused", null, isTlsError: false)));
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
