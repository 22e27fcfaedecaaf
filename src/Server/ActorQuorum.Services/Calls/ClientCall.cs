using System.IO.Pipelines;
using System.Net;
using ActorQuorum.Platform;
using Grpc.Core;
using Microsoft.Extensions.Primitives;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// The transport-independent context of one client call, which the etcd services receive as their <see cref="ServerCallContext"/>. It adds
/// connection details, direct access to the response body, and the call's memory reservation. The Kestrel server and the simulator each
/// provide a subclass.
/// </summary>
internal abstract class ClientCall : ServerCallContext
{
    private static readonly AuthContext s_anonymous = new(null, []);

    private string _method = "";
    private DateTime _deadline = DateTime.MaxValue;
    private CancellationToken? _cancellation;

    /// <summary>Canceled when the client disconnects or the server terminates the call, but not when the deadline passes.</summary>
    public abstract CancellationToken Aborted { get; set; }

    /// <summary>The response body, to which services write large responses in pieces.</summary>
    public abstract PipeWriter Body { get; }

    /// <summary>The client's endpoint, or null if the connection does not use IP.</summary>
    public abstract IPEndPoint? Client { get; }

    /// <summary>Whether the connection comes from the node's own machine.</summary>
    public abstract bool IsLocal { get; }

    /// <summary>
    /// Whether the client is on another machine, directly or behind a reverse proxy that says so. ASP.NET Core's middleware for forwarded
    /// headers renames X-Forwarded-For to X-Original-For.
    /// </summary>
    public bool IsRemote =>
        !IsLocal || GetHeader("X-Forwarded-For").Count > 0 || GetHeader("Forwarded").Count > 0 || GetHeader("X-Original-For").Count > 0;

    /// <summary>The local endpoint at which the call arrived, or null if the connection does not use IP.</summary>
    public abstract IPEndPoint? Server { get; }

    public abstract bool IsTls { get; }

    public abstract CertificateUser? Certificate { get; }

    /// <summary>
    /// Whether the connection has recently transferred megabytes and has memory to spare, so that responses may be written in larger
    /// pieces.
    /// </summary>
    public virtual bool IsFast => false;

    public CallTrace Trace => field ??= new(this);

    /// <summary>Whether the call came through the JSON gateway.</summary>
    public bool IsJson { get; set; }

    /// <summary>Set for a stream of the JSON gateway.</summary>
    public JsonStream? JsonStream { get; set; }

    /// <summary>The memory reserved for the stream or for a large response. It can be reclaimed if the client stops reading.</summary>
    public MemoryReservation? Memory { get; set; }

    /// <summary>
    /// The remaining bytes of a large response. The server writes them in pieces directly after the start of the message, so that neither
    /// gRPC nor the JSON formatter copies them. Any non-null value, even an empty one, keeps the call open until the client has read the
    /// response.
    /// </summary>
    public ReadOnlyMemory<byte>? LargeResponse { get; set; }

    /// <summary>Whether the stream was cancelled because the node has no leader.</summary>
    public bool HasLostLeader { get; set; }

    /// <summary>
    /// Whether the call was canceled because the node is draining: it is unhealthy or removed, and is sending its clients to other members.
    /// The client then gets the same error as from a stopped node.
    /// </summary>
    public bool IsCanceledByDrain { get; set; }

    /// <summary>Whether the request has reached its handler.</summary>
    public bool HasBegun => _cancellation is not null;

    protected sealed override string MethodCore => _method;

    protected sealed override DateTime DeadlineCore => _deadline;

    protected sealed override CancellationToken CancellationTokenCore => _cancellation ?? Aborted;

    protected sealed override string PeerCore => $"{Client}";

    protected sealed override AuthContext AuthContextCore => s_anonymous;

    /// <summary>Use <see cref="GetHeader"/>. Some names of HTTP headers are invalid in gRPC's metadata.</summary>
    protected sealed override Metadata RequestHeadersCore => throw new NotSupportedException();

    protected sealed override Metadata ResponseTrailersCore => throw new NotSupportedException();

    protected sealed override string HostCore => throw new NotSupportedException();

    protected sealed override Status StatusCore
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    protected sealed override WriteOptions? WriteOptionsCore
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Recovers the call from the base type that generated service methods receive.</summary>
    public static ClientCall Of(ServerCallContext context) => (ClientCall)context;

    public abstract StringValues GetHeader(string name);

    /// <summary>Disposes a resource when the client has read the response.</summary>
    public abstract void RegisterForDispose(IDisposable resource);

    /// <summary>
    /// Exempts this many buffered bytes from the connection's memory limit until the result is disposed. Use it for bytes that the call has
    /// already reserved, so that they are not counted twice.
    /// </summary>
    public abstract IDisposable? ExemptBuffers(long sizeBytes);

    /// <summary>Aborts the call without sending a status.</summary>
    public abstract void Abort();

    /// <summary>
    /// Asks to close the connection once its calls have finished. <paramref name="after"/> is a grace period: the request is ignored until
    /// that much time has passed since the first such request on this connection.
    /// </summary>
    public virtual void CloseConnection(TimeSpan after)
    {
    }

    /// <summary>Prepares the call for its handler.</summary>
    /// <param name="method">The path of the method.</param>
    /// <param name="deadline">The client's deadline, or <see cref="DateTime.MaxValue"/> if it has none.</param>
    /// <param name="cancellationToken">Combines the deadline and <see cref="Aborted"/>.</param>
    public ClientCall Begin(string method, DateTime deadline, CancellationToken cancellationToken)
    {
        _method = method;
        _deadline = deadline;
        _cancellation = cancellationToken;
        return this;
    }

    /// <summary>Clears the state, so that this object can be reused for another call.</summary>
    public void Reset()
    {
        _method = "";
        _deadline = DateTime.MaxValue;
        _cancellation = null;
        IsJson = false;
        JsonStream = null;
        Memory = null;
        LargeResponse = null;
        HasLostLeader = false;
        IsCanceledByDrain = false;
        Trace.Reset();
    }

    protected sealed override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected sealed override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}
