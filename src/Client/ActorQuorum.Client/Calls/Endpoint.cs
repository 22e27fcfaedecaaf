using System.Text;
using ActorQuorum.Client.Streamed;
using ActorQuorum.Client.Transport;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Tls;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// One address of a cluster, behind which is a single node or a load balancer. It owns the gRPC connections to that address, makes single
/// attempts of calls, and classifies their errors as a <see cref="CallFailure"/>. Retries and the choice of endpoint are left to the
/// <c>Session</c>.
/// </summary>
internal sealed class Endpoint : IDisposable
{
    // A TLS node sends this error code to plaintext clients (RFC 9113 §7), and never reads their requests.
    private const long InadequateSecurity = 0xc;

    /// <summary>The headers of a probe that a node of any cluster accepts, and that does not wait for a login.</summary>
    private static readonly Metadata s_anyCluster =
        new() { { IChannel.ProbeHeader, "true" }, { ClusterFingerprint.Header, ClusterFingerprint.Any } };

    private readonly Dialer _dialer;
    private readonly Func<IChannel> _openChannel;
    private readonly Func<CallOptions, Task<bool>> _isForeignNode;
    private readonly Lock _gate = new();
    private Link? _watchLink;
    private bool _isDisposed;
    private long _failedAt;

    /// <summary>
    /// Creates an endpoint without connecting. If <paramref name="tls"/> is null, TLS is used only for an https:// address.
    /// </summary>
    public Endpoint(
        string address, Login? login = null, TlsClient? tls = null, TlsSettingNames? names = null, int? maxResponseBytes = null,
        ChannelFactory? channels = null)
    {
        Address = address;
        Login = login;
        _isForeignNode = IsForeignNodeAsync;
        names ??= TlsSettingNames.Default;
        tls ??= EndpointAddress.IsTls(address) ? TlsClient.CreateDefault(names) : null;
        _dialer = new(new((tls is null ? "http://" : "https://") + EndpointAddress.HostAndPort(address)), tls, names);
        TokenSource? tokens = login is null ? null : GetTokenAsync;
        ClusterHeaderSource clusterHeader = () => Home?.Header;
        _openChannel = () => channels?.Invoke(address, tokens, clusterHeader)
            ?? new HttpChannel(_dialer, tokens, maxResponseBytes, clusterHeader);
        Link = new(_openChannel());
        Health = new(this);
        SmallCalls = new(Calls, clusterHeader.Invoke);
    }

    public Uri Url => _dialer.Url;

    public string Address { get; }

    public Login? Login { get; }

    /// <summary>When the client's certificate expires, if there is one.</summary>
    public ExpirySchedule? CertificateExpiry => _dialer.Tls?.CertificateExpiry;

    /// <summary>The timestamp of the endpoint's last failure, or 0 if it has responded since.</summary>
    public long FailedAt
    {
        get => Volatile.Read(ref _failedAt);
        set => Volatile.Write(ref _failedAt, value);
    }

    /// <summary>The cluster that the client is pinned to. Null for an endpoint outside a session, which accepts any cluster.</summary>
    public HomeCluster? Home { get; set; }

    /// <summary>
    /// Called when a node of a cluster other than <see cref="Home"/> (a foreign node) has responded. It returns the error message.
    /// </summary>
    public Func<string>? OnForeignNode { get; set; }

    /// <summary>Whether the address has been removed from the client's settings.</summary>
    public bool IsRetired { get; private set; }

    public EndpointHealth Health { get; }

    /// <summary>The connection for everything except watches.</summary>
    public Link Link { get; }

    public CallInvoker Calls => Link.Channel.Calls;

    public SmallCallSender SmallCalls { get; }

    /// <summary>A second connection for watches, opened on first use, so that calls do not queue behind watch events.</summary>
    public Link WatchLink
    {
        get
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                return _watchLink ??= new(_openChannel());
            }
        }
    }

    /// <summary>Makes one attempt of a unary call.</summary>
    /// <exception cref="CallFailedException">The server returned an error or did not respond in time.</exception>
    public async Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var loginCount = Login?.LoginCount ?? 0;
        try
        {
            using var call = start(this, new CallOptions(deadline: Scheduler.UtcNow + timeout, cancellationToken: cancellationToken));
            return await call.ResponseAsync.AnyContext();
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded)
        {
            throw Link.Channel.HasEverConnected
                ? CreateException(CallFailure.ResponseLost, $"no response in {Deadline.Format(timeout)}", e)
                : CreateException(CallFailure.NotSent, $"no connection in {Deadline.Format(timeout)}", e);
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Login?.ResetIfRejected(e.Status.Detail, loginCount);
            throw TranslateException(e);
        }
    }

    /// <summary>Makes a call that returns a stream, and handles each message as it arrives. There is no deadline.</summary>
    /// <exception cref="CallFailedException">The server returned an error, or the connection failed.</exception>
    public async Task StreamAsync<T>(
        Func<Endpoint, CallOptions, AsyncServerStreamingCall<T>> start, Func<T, ValueTask> handle, CancellationToken cancellationToken)
    {
        var loginCount = Login?.LoginCount ?? 0;
        try
        {
            using var call = start(this, new CallOptions(cancellationToken: cancellationToken));
            while (await call.ResponseStream.MoveNext(cancellationToken).AnyContext())
                await handle(call.ResponseStream.Current).AnyContext();
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Login?.ResetIfRejected(e.Status.Detail, loginCount);
            throw TranslateException(e);
        }
    }

    /// <summary>Reads the node's status, and verifies that the node belongs to the client's cluster.</summary>
    /// <exception cref="CallFailedException">The server returned an error or did not respond in time.</exception>
    public async Task<StatusResponse> ReadStatusAsync(
        TimeSpan timeout, Metadata? headers = null, CancellationToken cancellationToken = default)
    {
        var status = await CallAsync(
            (endpoint, options) => endpoint.Calls.AsyncUnaryCall(
                EtcdMethods.Status, null, headers is null ? options : options.WithHeaders(headers), new StatusRequest()),
            timeout, cancellationToken).AnyContext();
        return Home?.IsForeign(status.Header?.ClusterId) == true ? throw TranslateException(OtherCluster()) : status;
    }

    /// <summary>Starts a call that identifies the node's cluster. It lists the members, which needs no leader.</summary>
    public static AsyncUnaryCall<MemberListResponse> StartClusterProbe(Endpoint endpoint, CallOptions options) =>
        endpoint.Calls.AsyncUnaryCall(EtcdMethods.MemberList, null, options.WithHeaders(s_anyCluster), new MemberListRequest());

    /// <summary>
    /// Starts a call that succeeds only if the node's cluster has a quorum. It lists the members linearizably, for which ActorQuorum needs
    /// no login.
    /// </summary>
    public static AsyncUnaryCall<MemberListResponse> StartQuorumProbe(Endpoint endpoint, CallOptions options) =>
        endpoint.Calls.AsyncUnaryCall(
        EtcdMethods.MemberList, null, options.WithHeaders(s_anyCluster), new MemberListRequest { Linearizable = true });

    /// <summary>
    /// Returns the error with which a node rejects a request for another cluster. The client raises it itself for servers that do not make
    /// this check.
    /// </summary>
    public static RpcException OtherCluster() => new(new(StatusCode.Unavailable, EtcdErrors.OtherCluster));

    /// <summary>Marks the endpoint as removed from the settings, and closes its connections once their calls have completed.</summary>
    public void Retire()
    {
        IsRetired = true;
        Link.Channel.Reconnect();
        _watchLink?.Channel.Reconnect();
    }

    /// <summary>Returns the text of a status, followed by the reason if the node has sent one.</summary>
    public static string GetMessage(RpcException e) =>
        e.Status.Detail.Length == 0 ? $"gRPC status {e.StatusCode}"
        : e.Trailers.GetValueBytes(EtcdErrors.ReasonTrailer) is { } reason ? $"{e.Status.Detail}: {Encoding.UTF8.GetString(reason)}"
        : e.Status.Detail;

    public void Dispose()
    {
        lock (_gate) _isDisposed = true;
        Link.Channel.Dispose();
        _watchLink?.Channel.Dispose();
    }

    public CallFailedException TranslateException(RpcException e) => Translate(e, EtcdErrors.Read(e.Status.Detail));

    /// <summary>
    /// Classifies an error. gRPC sets <c>DebugException</c> only when the failure arose in this process or on the connection, and not in
    /// the server.
    /// </summary>
    private CallFailedException Translate(RpcException e, ErrorCode code) => e.Status switch
    {
        { DebugException: LoginInterruptedException { InnerException: RpcException login } } => TranslateLoginFailure(login),
        { DebugException: { } error } => FindConnectFailure(error) is { } cause
            ? new(CallFailure.NotSent, cause.Message, e) { Address = Address, IsTlsError = cause.IsTlsError }
            : CreateException(CallFailure.ResponseLost, (error.InnerException ?? error).Message, e),
        _ when code == ErrorCode.OtherCluster => CreateException(CallFailure.NotAccepted, OnForeignNode?.Invoke() ?? e.Status.Detail, e),
        { StatusCode: StatusCode.Unavailable } status when code is ErrorCode.NoLeader or ErrorCode.NoCluster or ErrorCode.TryAgain =>
            CreateException(CallFailure.NotAccepted, status.Detail, e),
        { StatusCode: StatusCode.Unavailable } => CreateException(CallFailure.Unavailable, GetMessage(e), e),

        // gRPC reports Cancelled both for a reset stream and for a web page (HTTP 200) in place of a gRPC response. A web page is a
        // permanent failure, because a retry would get the same page.
        { StatusCode: StatusCode.Cancelled } => new(CallFailure.ResponseLost, GetMessage(e), e)
        {
            Address = Address, IsPermanent = NonGrpcResponse.GetHttpStatus(e) is not null,
        },

        // A permission error with one of ActorQuorum's own messages rejects this address or this client machine, so another endpoint may
        // work. Errors about the user have etcd's messages.
        { StatusCode: StatusCode.PermissionDenied } status when code == ErrorCode.OtherActorQuorumError =>
            CreateException(CallFailure.WrongEndpoint, status.Detail, e),
        var status when code == ErrorCode.Internal || NonGrpcResponse.GetHttpStatus(e) >= 500 =>
            CreateException(CallFailure.Unavailable, status.Detail, e),
        _ => CreateException(CallFailure.Rejected, GetMessage(e), e),
    };

    /// <summary>Returns the token for a call. A probe uses the cached token, because it must not wait for a login.</summary>
    private ValueTask<string?> GetTokenAsync(string method, bool isProbe, CancellationToken cancellationToken) =>
        !Login.IsNeededFor(method) ? default
        : isProbe ? new(Login!.Token)
        : Login!.GetTokenAsync(Calls, _isForeignNode, cancellationToken);

    private async Task<bool> IsForeignNodeAsync(CallOptions options)
    {
        if (Home?.Current is null) return false;
        using var call = StartClusterProbe(this, options);
        await ((Task)call.ResponseAsync).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        return call.ResponseAsync.IsCompletedSuccessfully && Home.IsForeign((await call.ResponseAsync.AnyContext()).Header?.ClusterId);
    }

    /// <summary>A request is sent only after the login, so it had no effect even if the response to the login was lost.</summary>
    private CallFailedException TranslateLoginFailure(RpcException e) => TranslateException(e) switch
    {
        { Failure: CallFailure.NotSent or CallFailure.NotAccepted } failure => failure,
        var failure => CreateException(CallFailure.NotSent, $"the login failed: {failure.Message}", e),
    };

    public CallFailedException CreateException(CallFailure failure, string message, Exception? cause = null) =>
        new(failure, message, cause) { Address = Address };

    /// <summary>Returns why there was no usable connection, or null if the request may have been sent.</summary>
    private NotConnectedException? FindConnectFailure(Exception? e)
    {
        for (; e is not null; e = e.InnerException)
        {
            if (e is NotConnectedException found) return found;
            if (e is HttpProtocolException { ErrorCode: InadequateSecurity }) return new(_dialer.RejectionHint, e, isTlsError: true);
        }

        return null;
    }
}
