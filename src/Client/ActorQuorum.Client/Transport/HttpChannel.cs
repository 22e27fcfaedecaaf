using System.Diagnostics;
using ActorQuorum.Core.Clusters;
using Grpc.Core;
using Grpc.Net.Client;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// The production <see cref="IChannel"/>: gRPC over HTTP/2 to one address. It acts as the gRPC channel's message handler, so that it can
/// add the authentication token, the expected cluster and the trace context to each call, and can switch later calls to a new connection
/// while running calls keep the old one.
/// </summary>
internal sealed class HttpChannel : HttpMessageHandler, IChannel
{
    private readonly Dialer _dialer;
    private readonly TokenSource? _tokens;
    private readonly ClusterHeaderSource? _clusterHeader;
    private readonly GrpcChannel _channel;
    private readonly Lock _gate = new();
    private HttpConnection? _current;
    private bool _isDisposed;
    private volatile bool _hasEverConnected;
    private uint _dialCount;
    private long _receivedBytes;

    /// <remarks>
    /// By default, responses have no size limit, because the server has already executed the request when a large response arrives.
    /// </remarks>
    public HttpChannel(Dialer dialer, TokenSource? tokens, int? maxResponseBytes, ClusterHeaderSource? clusterHeader = null)
    {
        _dialer = dialer;
        _tokens = tokens;
        _clusterHeader = clusterHeader;
        _channel = GrpcChannel.ForAddress(dialer.Url, new() { HttpHandler = this, MaxReceiveMessageSize = maxResponseBytes });
        Calls = _channel.CreateCallInvoker();
    }

    public CallInvoker Calls { get; }

    public bool HasEverConnected => _hasEverConnected;

    public bool IsOpening => Volatile.Read(ref _current)?.IsOpening == true;

    public long ReceivedBytes => Volatile.Read(ref _receivedBytes);

    public void Reconnect()
    {
        HttpConnection? old;
        lock (_gate)
        {
            old = _current;
            _current = null;
        }

        old?.Release();
    }

    public void CallWithoutPool(UrgentCall call) => call.Done(Volatile.Read(ref _isDisposed) ? null : BlockingCall.Send(_dialer, call));

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (_clusterHeader?.Invoke() is { } fingerprint) AddHeader(request, ClusterFingerprint.Header, fingerprint);
        if (_tokens is not null)
        {
            var isProbe = request.Headers.NonValidated.Contains(IChannel.ProbeHeader);
            var token = await _tokens(request.RequestUri!.AbsolutePath, isProbe, cancellationToken).ConfigureAwait(false);
            if (token is not null) request.Headers.TryAddWithoutValidation("authorization", token);
        }

        if (Activity.Current is { } trace) DistributedContextPropagator.Current.Inject(trace, request, AddHeader);
        var hasDeadline = request.Headers.NonValidated.Contains("grpc-timeout");
        var connection = UseConnection();
        try
        {
            var response = await connection.SendAsync(request, cancellationToken).ConfigureAwait(false);
            connection.OnResponse();
            NonGrpcResponse.ConvertToGrpcError(response);

            // A call without a deadline (a stream) detects a hung node only through keep-alive pings. Those stop when the connection is
            // disposed, so keep it alive until the call ends.
            if (!hasDeadline) connection.HoldUntilDisposed(response);
            return response;
        }
        finally
        {
            connection.Release();
        }
    }

    protected override void Dispose(bool disposing)
    {
        _channel.Dispose();
        lock (_gate) _isDisposed = true;
        Reconnect();
        base.Dispose(disposing);
    }

    private static void AddHeader(object? request, string name, string value)
    {
        var headers = ((HttpRequestMessage)request!).Headers;
        if (!headers.NonValidated.Contains(name)) headers.TryAddWithoutValidation(name, value);
    }

    private HttpConnection UseConnection()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _current ??= CreateConnection();
            _current.AddReference();
            return _current;
        }
    }

    private HttpConnection CreateConnection()
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,

            // The handler would start a trace for each lease renewal and health check. Requests get the client's own span instead.
            ActivityHeadersPropagator = null,

            // Use pings to detect a paused node. Its connections stay open, so a call without a deadline would otherwise hang.
            KeepAlivePingDelay = TimeSpan.FromSeconds(5),
            KeepAlivePingTimeout = TimeSpan.FromSeconds(5),
        };
        var connection = new HttpConnection(handler);
        handler.ConnectCallback = (_, cancellationToken) => ConnectAsync(connection, cancellationToken);
        handler.PlaintextStreamFilter = (context, _) => new(_dialer.Confirm(context.PlaintextStream, OnRead));
        return connection;

        void OnRead(int count)
        {
            Interlocked.Add(ref _receivedBytes, count);
            connection.OnProgress();
        }
    }

    private async ValueTask<Stream> ConnectAsync(HttpConnection connection, CancellationToken cancellationToken)
    {
        connection.OnDial();
        var stream = await _dialer.ConnectAsync(Interlocked.Increment(ref _dialCount) - 1, cancellationToken).ConfigureAwait(false);
        connection.OnProgress();
        _hasEverConnected = true;
        return stream;
    }
}
