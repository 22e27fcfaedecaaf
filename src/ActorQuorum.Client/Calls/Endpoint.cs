using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using ActorQuorum.Etcd;
using Grpc.Core;
using Grpc.Net.Client;

namespace ActorQuorum.Client.Calls;

/// <summary>A gRPC channel to the client address of one node.</summary>
internal sealed class Endpoint : IDisposable
{
    public const string NoClusterMessage = "actorquorum: this node is not part of a cluster";

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    // A node that has completed a TLS handshake is responsive, but may need time to validate the client's certificate.
    private static readonly TimeSpan TlsConfirmTimeout = TimeSpan.FromSeconds(10);

    // A request rejected with one of these messages had no effect. "etcdserver: server stopped" is not listed, because a node can
    // return it after accepting a write.
    private static readonly string[] NotTakenMessages = ["etcdserver: no leader", "etcdserver: leader changed", NoClusterMessage];

    // Marks permission errors that are specific to one endpoint. Errors about the user's permissions begin with "etcdserver: " instead.
    private const string ActorQuorumPrefix = "actorquorum: ";

    // A node uses this prefix when it rejects a login or a stream for a temporary reason.
    private const string TryAgainPrefix = "actorquorum: try again: ";

    // After an error with one of these prefixes, a write may have taken effect. The second means that a proxy failed.
    private static readonly string[] UnknownOutcomePrefixes = ["actorquorum: internal error", "Bad gRPC response. HTTP status code: 5"];

    // A TLS node sends this error code to plaintext clients (RFC 9113 §7), and never reads their requests.
    private const long InadequateSecurity = 0xc;

    private readonly GrpcChannel _channel;
    private readonly TlsClient? _tls;
    private readonly TlsSettingNames _names;
    private readonly int? _maxAnswerBytes;
    private readonly Lock _gate = new();
    private GrpcChannel? _watchChannel;
    private bool _isDisposed;
    private volatile bool _isConnected;
    private long _failedAt;

    /// <summary>If <paramref name="tls"/> is null, TLS is used only for an https:// address.</summary>
    public Endpoint(string address, Login? login = null, TlsClient? tls = null, TlsSettingNames? names = null, int? maxAnswerBytes = null)
    {
        _names = names ?? TlsSettingNames.Default;
        Address = address;
        Login = login;
        _tls = tls ?? (EndpointAddress.IsTls(address) ? TlsClient.CreateDefault(_names) : null);
        Url = new((_tls is null ? "http://" : "https://") + EndpointAddress.HostAndPort(address));
        _maxAnswerBytes = maxAnswerBytes;
        _channel = OpenChannel();
        Calls = _channel.CreateCallInvoker();
    }

    public Uri Url { get; }

    public string Address { get; }

    public Login? Login { get; }

    /// <summary>When the client's certificate expires, if there is one.</summary>
    public DateTime? CertificateEnd => _tls?.CertificateEnd;

    /// <summary>When the node last failed to answer; 0 if it has answered since.</summary>
    public long FailedAt
    {
        get => Volatile.Read(ref _failedAt);
        set => Volatile.Write(ref _failedAt, value);
    }

    public CallInvoker Calls { get; }

    /// <summary>Uses a second connection, so that no call waits behind the events of watches.</summary>
    public CallInvoker WatchCalls
    {
        get
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                return (_watchChannel ??= OpenChannel()).CreateCallInvoker();
            }
        }
    }

    /// <exception cref="CallFailedException">The server returned an error or did not respond in time.</exception>
    public async Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var logins = Login?.Count ?? 0;
        try
        {
            using var call = start(this, new CallOptions(deadline: DateTime.UtcNow + timeout, cancellationToken: cancellationToken));
            return await call.ConfigureAwait(false);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded)
        {
            throw _isConnected
                ? CreateException(CallFailure.AnswerLost, $"no answer in {Deadline.Format(timeout)}", e)
                : CreateException(CallFailure.NotSent, $"no connection in {Deadline.Format(timeout)}", e);
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Login?.ResetIfRejected(e.Status.Detail, logins);
            throw TranslateException(e);
        }
    }

    /// <summary>Makes a call without a deadline.</summary>
    /// <exception cref="CallFailedException">The server returned an error, or the connection failed.</exception>
    public async Task<T> CallAsync<T>(Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CancellationToken cancellationToken)
    {
        var logins = Login?.Count ?? 0;
        try
        {
            using var call = start(this, new CallOptions(cancellationToken: cancellationToken));
            return await call.ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Login?.ResetIfRejected(e.Status.Detail, logins);
            throw TranslateException(e);
        }
    }

    /// <summary>Makes a call that returns a stream, and handles each message as it arrives. There is no deadline.</summary>
    /// <exception cref="CallFailedException">The server returned an error, or the connection failed.</exception>
    public async Task StreamAsync<T>(
        Func<Endpoint, CallOptions, AsyncServerStreamingCall<T>> start, Func<T, ValueTask> handle, CancellationToken cancellationToken)
    {
        var logins = Login?.Count ?? 0;
        try
        {
            using var call = start(this, new CallOptions(cancellationToken: cancellationToken));
            while (await call.ResponseStream.MoveNext(cancellationToken).ConfigureAwait(false))
                await handle(call.ResponseStream.Current).ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Login?.ResetIfRejected(e.Status.Detail, logins);
            throw TranslateException(e);
        }
    }

    /// <summary>Returns the text of a status, followed by the reason if the node has sent one.</summary>
    public static string GetMessage(RpcException e) =>
        e.Status.Detail.Length == 0 ? $"gRPC status {e.StatusCode}"
        : e.Trailers.GetValueBytes(EtcdErrors.ReasonTrailer) is { } reason ? $"{e.Status.Detail}: {Encoding.UTF8.GetString(reason)}"
        : e.Status.Detail;

    public void Dispose()
    {
        lock (_gate) _isDisposed = true;
        _channel.Dispose();
        _watchChannel?.Dispose();
    }

    public CallFailedException TranslateException(RpcException e) => e.Status switch
    {
        { DebugException: LoginInterruptedException { InnerException: RpcException login } } => TranslateLoginFailure(login),
        { DebugException: { } error } => FindConnectFailure(error) is { } cause
            ? new(CallFailure.NotSent, cause.Message, e) { Address = Address, IsTlsError = cause.IsTlsError }
            : CreateException(CallFailure.AnswerLost, (error.InnerException ?? error).Message, e),
        { StatusCode: StatusCode.Unavailable } status
            when NotTakenMessages.Contains(status.Detail) || status.Detail.StartsWith(TryAgainPrefix, StringComparison.Ordinal) =>
            CreateException(CallFailure.NotTaken, status.Detail, e),
        { StatusCode: StatusCode.Unavailable } => CreateException(CallFailure.Unavailable, GetMessage(e), e),

        // Grpc.Net.Client reports a response without a gRPC status as Cancelled.
        { StatusCode: StatusCode.Cancelled } => CreateException(CallFailure.AnswerLost, GetMessage(e), e),
        { StatusCode: StatusCode.PermissionDenied } status when status.Detail.StartsWith(ActorQuorumPrefix, StringComparison.Ordinal) =>
            CreateException(CallFailure.WrongEndpoint, status.Detail, e),
        var status when UnknownOutcomePrefixes.Any(prefix => status.Detail.StartsWith(prefix, StringComparison.Ordinal)) =>
            CreateException(CallFailure.Unavailable, status.Detail, e),
        _ => CreateException(CallFailure.Refused, GetMessage(e), e),
    };

    private GrpcChannel OpenChannel()
    {
        var sockets = new SocketsHttpHandler
        {
            ConnectCallback = ConnectAsync, UseProxy = false,
            PlaintextStreamFilter = (context, _) => new(new ConfirmedStream(
                context.PlaintextStream, _tls is null ? ConnectTimeout : TlsConfirmTimeout,
                cause => new NotConnectedException(
                    _tls is null ? $"it has just stopped, or {RefusalText}" : RefusalText, cause, isTlsError: true))),

            // Use pings to detect a paused node. Its connections stay open, so a call without a deadline would otherwise hang.
            KeepAlivePingDelay = TimeSpan.FromSeconds(5), KeepAlivePingTimeout = TimeSpan.FromSeconds(5),
        };
        return GrpcChannel.ForAddress(Url, new GrpcChannelOptions
        {
            HttpHandler = Login is null ? sockets : new LoginHandler(Login, () => Calls, sockets),
            DisposeHttpClient = true,

            // No limit by default: by the time a large response arrives, the server has already executed the request.
            MaxReceiveMessageSize = _maxAnswerBytes,
        });
    }

    /// <summary>A request is sent only after the login, so it had no effect even if the response to the login was lost.</summary>
    private CallFailedException TranslateLoginFailure(RpcException e) => TranslateException(e) switch
    {
        { Failure: CallFailure.NotSent or CallFailure.NotTaken } failure => failure,
        var failure => CreateException(CallFailure.NotSent, $"the login failed: {failure.Message}", e),
    };

    private CallFailedException CreateException(CallFailure failure, string message, RpcException e) =>
        new(failure, message, e) { Address = Address };

    private string RefusalText => _tls switch
    {
        null => $"it does not accept plaintext connections. If it needs TLS, use https:// or specify {_names.Authority}",
        { HasCertificate: true } => $"it closed the connection. It may have rejected {_names.Certificate}: see the node's log",
        _ => $"it closed the connection. If it requires a client certificate, specify {_names.Certificate} and {_names.Key}",
    };

    /// <summary>Connects with its own timeout, so that a host that drops packets does not use up the time for all endpoints.</summary>
    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(ConnectTimeout);
            await socket.ConnectAsync(context.DnsEndPoint, timeout.Token).ConfigureAwait(false);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            if (_tls is not null) stream = await _tls.HandshakeAsync(stream, context.DnsEndPoint.Host, timeout.Token).ConfigureAwait(false);
            _isConnected = true;
            return stream;
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            socket.Dispose();
            throw new NotConnectedException(
                e is OperationCanceledException ? $"no connection in {ConnectTimeout.TotalSeconds:0.#} s" : e.Message.TrimEnd('.'), e,
                isTlsError: e.InnerException is AuthenticationException);
        }
    }

    /// <summary>Returns why there was no usable connection, or null if the request may have been sent.</summary>
    private NotConnectedException? FindConnectFailure(Exception? e)
    {
        for (; e is not null; e = e.InnerException)
        {
            if (e is NotConnectedException found) return found;
            if (e is HttpProtocolException { ErrorCode: InadequateSecurity }) return new(RefusalText, e, isTlsError: true);
        }

        return null;
    }

    private sealed class NotConnectedException(string message, Exception? cause, bool isTlsError) : IOException(message, cause)
    {
        public bool IsTlsError => isTlsError;
    }
}
