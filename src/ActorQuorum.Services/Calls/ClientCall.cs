using System.IO.Pipelines;
using System.Net;
using ActorQuorum.Platform;
using Grpc.Core;
using Microsoft.Extensions.Primitives;

namespace ActorQuorum.Server.Calls;

/// <summary>One call, as the services see it. HTTP or the simulator's network supplies the abstract members.</summary>
internal abstract class ClientCall : ServerCallContext
{
    private static readonly AuthContext s_anonymous = new(null, []);

    private string _method = "";
    private DateTime _deadline = DateTime.MaxValue;
    private CancellationToken? _cancellation;

    /// <summary>Cancelled when the client has gone, or the server ends the call. It does not include the deadline.</summary>
    public abstract CancellationToken Aborted { get; set; }

    /// <summary>The body of the response. Services write large answers to it in pieces.</summary>
    public abstract PipeWriter Body { get; }

    /// <summary>Null if the connection does not use IP.</summary>
    public abstract IPEndPoint? Client { get; }

    /// <summary>Whether the connection comes from the node's own machine.</summary>
    public abstract bool IsLocal { get; }

    /// <summary>Where the call has arrived. Null if the connection does not use IP.</summary>
    public abstract IPEndPoint? Server { get; }

    public abstract bool IsTls { get; }

    public abstract CertificateUser? Certificate { get; }

    /// <summary>Whether the connection has just moved megabytes, and has memory for larger pieces of an answer.</summary>
    public virtual bool IsFast => false;

    public CallTrace Trace => field ??= new(this);

    /// <summary>Whether the call came through the JSON gateway.</summary>
    public bool IsJson { get; set; }

    /// <summary>Set for a stream of the JSON gateway.</summary>
    public JsonStream? JsonStream { get; set; }

    /// <summary>The memory of the stream or of a large answer. A client that stops reading loses it.</summary>
    public MemoryReservation? Memory { get; set; }

    /// <summary>
    /// Keeps the call open until the client has read a large response. These bytes follow the message in pieces. They bypass gRPC and the
    /// JSON formatter, which would copy all of them.
    /// </summary>
    public ReadOnlyMemory<byte>? LongAnswer { get; set; }

    /// <summary>Whether the stream was cancelled because the node has no leader.</summary>
    public bool HasLostLeader { get; set; }

    /// <summary>Whether the call was cancelled because the node has withdrawn. It then ends as if the node had stopped.</summary>
    public bool IsSentAway { get; set; }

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

    /// <summary>The generated services pass each call as its base class.</summary>
    public static ClientCall Of(ServerCallContext context) => (ClientCall)context;

    public abstract StringValues GetHeader(string name);

    /// <summary>Disposes a resource when the client has read the response.</summary>
    public abstract void KeepUntilEnd(IDisposable resource);

    /// <summary>Stops charging the connection for buffers that the call has reserved itself, until the result is disposed.</summary>
    public abstract IDisposable? ExemptBuffers(long sizeBytes);

    /// <summary>Ends the call without a status.</summary>
    public abstract void Abort();

    /// <summary>Closes the connection after its calls, if the first request to do so was at least this long ago.</summary>
    public virtual void CloseConnection(TimeSpan after)
    {
    }

    /// <summary>Prepares the call for its handler.</summary>
    /// <param name="method">The path of the method.</param>
    /// <param name="deadline">The client's deadline, or the highest value.</param>
    /// <param name="cancellationToken">Combines the deadline and <see cref="Aborted"/>.</param>
    public ClientCall Begin(string method, DateTime deadline, CancellationToken cancellationToken)
    {
        _method = method;
        _deadline = deadline;
        _cancellation = cancellationToken;
        return this;
    }

    /// <summary>Lets this object serve another call.</summary>
    public void Reset()
    {
        _method = "";
        _deadline = DateTime.MaxValue;
        _cancellation = null;
        IsJson = false;
        JsonStream = null;
        Memory = null;
        LongAnswer = null;
        HasLostLeader = false;
        IsSentAway = false;
        Trace.Reset();
    }

    protected sealed override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected sealed override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}
