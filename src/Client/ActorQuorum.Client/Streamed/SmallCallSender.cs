using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Streamed;

/// <summary>An encoded request, with the gRPC method that sends it as a unary call.</summary>
internal readonly record struct RawCall(CommandKind Kind, Method<ByteString, ByteString> Method, ByteString Request);

/// <summary>
/// Chooses how an endpoint's small reads and writes are sent. They start as unary gRPC calls. When calls overlap, this class opens a
/// <see cref="CallStream"/>, which batches the first attempts of later calls at a lower cost. Retries and declined calls remain unary.
/// </summary>
internal sealed class SmallCallSender(CallInvoker calls, Func<string?> getClusterHeader)
{
    /// <summary>
    /// After the node has declined a read because its response was too large for the stream, this many similar reads bypass the stream.
    /// </summary>
    private const int ReadsAfterDecline = 64;

    /// <summary>The response to a range read with a higher limit would probably be too large for the stream.</summary>
    private const int MaxRangeKeys = 32;

    /// <summary>
    /// How long to wait before opening a stream again after a rejection. The server may be etcd, or a node that is starting.
    /// </summary>
    private static readonly TimeSpan s_reopenDelay = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_maxIdleTime = TimeSpan.FromSeconds(1);

    private CallStream? _stream;
    private MonotonicTimestamp _rejectedAt;
    private int _unaryCalls;
    private int _getsToSkip;
    private int _rangesToSkip;

    public bool HasStream => CurrentStream is { IsReady: true, IsClosing: false };

    /// <summary>
    /// Null if the client has switched clusters since the stream was opened, because a node checks the cluster header only then.
    /// </summary>
    private CallStream? CurrentStream =>
        Volatile.Read(ref _stream) is { } stream && stream.ClusterHeader == getClusterHeader() ? stream : null;

    /// <summary>
    /// Starts a call on the stream, or returns null if it must be sent as a unary call. <paramref name="number"/> is a write's encoded
    /// sequence number, and null for a read.
    /// </summary>
    public PendingCall? TryStream(in RawCall call, byte[]? number, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (CurrentStream is not { } stream || !CanStream(call)) return null;
        if (call.Kind == CommandKind.Range && SkipsRead(call.Request)) return null;
        var encoded = number is null ? ByteString.Empty : UnsafeByteOperations.UnsafeWrap(number);
        return stream.TryStart(call.Kind, call.Request, encoded, timeout, cancellationToken);
    }

    /// <summary>
    /// Awaits the streamed attempt <paramref name="streamedCall"/>. If there is none, or the node declines it, makes a unary call instead.
    /// </summary>
    public AsyncUnaryCall<ByteString> Start(in RawCall call, PendingCall? streamedCall, CallOptions options)
    {
        // A read can use the stream. A write can only if it has exactly one header, its sequence number. A second header is an idempotency
        // key, which the stream cannot carry, and no header means a server without streams, such as etcd.
        var wantsStream = CanStream(call) && (call.Kind == CommandKind.Range || options.Headers is { Count: 1 });
        if (streamedCall is null && !wantsStream) return calls.AsyncUnaryCall(call.Method, null, options, call.Request);
        var unary = new UnaryAttempt();
        return new(
            CallAsync(call, streamedCall, options, unary), static unary => ((UnaryAttempt)unary).Headers, static _ => Status.DefaultSuccess,
            static _ => Metadata.Empty, static _ => { }, unary);
    }

    /// <summary>
    /// Whether a call is eligible for the stream. A traced call is not, because only a unary call propagates its trace to the server.
    /// </summary>
    private static bool CanStream(in RawCall call) =>
        call.Request.Length <= CallStream.MaxRequestBytes && Activity.Current is not { Recorded: true } && call.Kind switch
        {
            CommandKind.Range => GetRangeLimit(call.Request) is null or (> 0 and <= MaxRangeKeys),
            CommandKind.Put or CommandKind.DeleteRange or CommandKind.Append => true,
            _ => false,
        };

    /// <summary>Returns null for a read of one key, and zero for a range without a limit.</summary>
    private static long? GetRangeLimit(ByteString request)
    {
        using var fields = request.CreateCodedInput();
        var isRange = false;
        var limit = 0L;
        while (fields.ReadTag() is not 0 and var tag)
        {
            isRange |= WireFormat.GetTagFieldNumber(tag) == RangeRequest.RangeEndFieldNumber;
            if (tag == WireFormat.MakeTag(RangeRequest.LimitFieldNumber, WireFormat.WireType.Varint)) limit = fields.ReadInt64();
            else fields.SkipLastField();
        }

        return isRange ? limit : null;
    }

    private ref int GetReadsToSkip(ByteString request) => ref GetRangeLimit(request) is null ? ref _getsToSkip : ref _rangesToSkip;

    /// <summary>
    /// Whether a read bypasses the stream because a similar one was recently declined. It counts the read against that allowance.
    /// </summary>
    private bool SkipsRead(ByteString request)
    {
        if (Volatile.Read(ref _getsToSkip) <= 0 && Volatile.Read(ref _rangesToSkip) <= 0) return false;
        ref var left = ref GetReadsToSkip(request);
        return Volatile.Read(ref left) > 0 && Interlocked.Decrement(ref left) >= 0;
    }

    private async Task<ByteString> CallAsync(RawCall raw, PendingCall? streamedCall, CallOptions options, UnaryAttempt unary)
    {
        if (streamedCall is not null)
        {
            if (await streamedCall.WaitForEndAsync(options.CancellationToken).AnyContext() is { } response) return response;
            if (raw.Kind == CommandKind.Range) Volatile.Write(ref GetReadsToSkip(raw.Request), ReadsAfterDecline);
        }

        // Calls overlap, so a stream would pay off for later ones.
        if (Interlocked.Increment(ref _unaryCalls) > 1) Open();
        try
        {
            using var call = calls.AsyncUnaryCall(raw.Method, null, options, raw.Request);
            unary.Call = call;
            return await call.ResponseAsync.AnyContext();
        }
        finally
        {
            Interlocked.Decrement(ref _unaryCalls);
        }
    }

    private void Open()
    {
        var current = Volatile.Read(ref _stream);
        if (current is { IsClosing: false } || _rejectedAt.IsWithin(s_reopenDelay)) return;
        var stream = new CallStream(s_maxIdleTime) { ClusterHeader = getClusterHeader() };
        if (Interlocked.CompareExchange(ref _stream, stream, current) != current) return;

        // Detach, so that the stream belongs to no caller's trace.
        Scheduler.Detach(RunAsync, stream);
    }

    private async Task RunAsync(CallStream stream)
    {
        if (!await stream.RunAsync(calls).AnyContext()) _rejectedAt.SetToNow();
    }

    /// <summary>
    /// Exposes the response headers of the unary call, which show that a response has begun to arrive. A streamed response has none.
    /// </summary>
    private sealed class UnaryAttempt
    {
        private static readonly Task<Metadata> s_none = Task.FromCanceled<Metadata>(new(canceled: true));

        public AsyncUnaryCall<ByteString>? Call { get; set; }

        public Task<Metadata> Headers => Call?.ResponseHeadersAsync ?? s_none;
    }
}
