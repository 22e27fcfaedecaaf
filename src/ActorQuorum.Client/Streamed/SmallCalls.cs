using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Streamed;

/// <summary>A request whose method has raw messages.</summary>
internal readonly record struct RawCall(CommandKind Kind, Method<ByteString, ByteString> Method, ByteString Request);

/// <summary>
/// Sends the small calls for one node. While they overlap, it keeps a <see cref="CallStream"/> open for their first attempts.
/// </summary>
internal sealed class SmallCalls(CallInvoker calls)
{
    /// <summary>After a read whose answer was too large for the stream, this many reads do not try it.</summary>
    private const int ReadsAfterDecline = 64;

    /// <summary>The answer to a range with a higher limit would probably be declined.</summary>
    private const int MaxRangeKeys = 32;

    /// <summary>When to try again after a refusal. The server may be etcd, an older release, or a node that is starting.</summary>
    private static readonly TimeSpan s_askAgainAfter = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_maxIdleTime = TimeSpan.FromSeconds(1);

    private CallStream? _stream;
    private long _refusedAt;
    private int _unaryCalls;
    private int _getsToSkip;
    private int _rangesToSkip;

    public bool HasStream => Volatile.Read(ref _stream) is { IsReady: true, IsClosing: false };

    /// <summary>Returns null if the call must use its own method. <paramref name="number"/> is null for a read.</summary>
    public OpenCall? TryStream(in RawCall call, byte[]? number, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _stream) is not { } stream || !CanStream(call)) return null;
        if (call.Kind == CommandKind.Range && SkipsRead(call.Request)) return null;
        var encoded = number is null ? ByteString.Empty : UnsafeByteOperations.UnsafeWrap(number);
        return stream.TryStart(call.Kind, call.Request, encoded, timeout, cancellationToken);
    }

    /// <summary>Awaits the streamed attempt, if there is one. If there is none or the node declines it, uses the call's method.</summary>
    public AsyncUnaryCall<ByteString> Start(in RawCall call, OpenCall? begun, CallOptions options)
    {
        // A stream carries a write only if its number is its one header. A server without write sessions has no streams either.
        var wantsStream = CanStream(call) && (call.Kind == CommandKind.Range || options.Headers is { Count: 1 });
        if (begun is null && !wantsStream) return calls.AsyncUnaryCall(call.Method, null, options, call.Request);
        var unary = new UnaryAttempt();
        return new(
            CallAsync(call, begun, options, unary), static unary => ((UnaryAttempt)unary).Headers, static _ => Status.DefaultSuccess,
            static _ => Metadata.Empty, static _ => { }, unary);
    }

    /// <summary>Only a unary call passes its trace on to the server.</summary>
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

    private bool SkipsRead(ByteString request)
    {
        if (Volatile.Read(ref _getsToSkip) <= 0 && Volatile.Read(ref _rangesToSkip) <= 0) return false;
        ref var left = ref GetReadsToSkip(request);
        return Volatile.Read(ref left) > 0 && Interlocked.Decrement(ref left) >= 0;
    }

    private async Task<ByteString> CallAsync(RawCall raw, OpenCall? begun, CallOptions options, UnaryAttempt unary)
    {
        if (begun is not null)
        {
            if (await begun.WaitForEndAsync(options.CancellationToken).AnyContext() is { } answer) return answer;
            if (raw.Kind == CommandKind.Range) Volatile.Write(ref GetReadsToSkip(raw.Request), ReadsAfterDecline);
        }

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
        var refusedAt = Volatile.Read(ref _refusedAt);
        if (current is { IsClosing: false } || (refusedAt != 0 && Scheduler.Time.GetElapsedTime(refusedAt) < s_askAgainAfter)) return;
        var stream = new CallStream(s_maxIdleTime);
        if (Interlocked.CompareExchange(ref _stream, stream, current) != current) return;

        // The stream belongs to no caller's trace.
        Scheduler.Detach(RunAsync, stream);
    }

    private async Task RunAsync(CallStream stream)
    {
        if (!await stream.RunAsync(calls).AnyContext()) Volatile.Write(ref _refusedAt, Scheduler.Time.GetTimestamp());
    }

    /// <summary>Shows whether a response has begun to arrive. A streamed answer has no headers.</summary>
    private sealed class UnaryAttempt
    {
        private static readonly Task<Metadata> s_none = Task.FromCanceled<Metadata>(new(canceled: true));

        public AsyncUnaryCall<ByteString>? Call { get; set; }

        public Task<Metadata> Headers => Call?.ResponseHeadersAsync ?? s_none;
    }
}
