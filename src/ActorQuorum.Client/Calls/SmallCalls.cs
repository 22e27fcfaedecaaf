using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// Sends the small calls for one node. While they overlap, it keeps a <see cref="CallStream"/> open for them. Otherwise, and whenever
/// the stream does not take a call, it uses the call's own method.
/// </summary>
internal sealed class SmallCalls(CallInvoker calls)
{
    /// <summary>After a read whose answer was too large for the stream, this many reads do not try it.</summary>
    private const int ReadsAfterDecline = 64;

    /// <summary>When to try again after a refusal. The server may be etcd, an older release, or a node that is starting.</summary>
    private static readonly TimeSpan s_askAgainAfter = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_maxIdleTime = TimeSpan.FromSeconds(1);

    private CallStream? _stream;
    private long _refusedAt;
    private int _unaryCalls;
    private int _readsToSkip;

    /// <summary>The methods have raw messages, and the call must have a deadline.</summary>
    public AsyncUnaryCall<ByteString> Start(
        CommandKind kind, Method<ByteString, ByteString> method, ByteString request, CallOptions options)
    {
        if (FindNumber(kind, request, options) is not { } number) return calls.AsyncUnaryCall(method, null, options, request);
        var streamed = Volatile.Read(ref _stream)?.TryStart(kind, request, number, options.Deadline!.Value, options.CancellationToken);
        return new(
            CallAsync(streamed, kind, method, request, options), static _ => Task.FromResult(Metadata.Empty),
            static _ => Status.DefaultSuccess, static _ => Metadata.Empty, static _ => { }, this);
    }

    /// <summary>The node would often read a whole range, only to decline its answer.</summary>
    private static bool HasRangeEnd(ByteString request)
    {
        using var fields = request.CreateCodedInput();
        while (fields.ReadTag() is not 0 and var tag)
        {
            if (WireFormat.GetTagFieldNumber(tag) == RangeRequest.RangeEndFieldNumber) return true;
            fields.SkipLastField();
        }

        return false;
    }

    /// <summary>Returns the number of a write, empty bytes for a read, or null if the call cannot use a stream.</summary>
    private ByteString? FindNumber(CommandKind kind, ByteString request, in CallOptions options)
    {
        // Only a unary call passes its trace on to the server.
        if (request.Length > CallStream.MaxRequestBytes || Activity.Current is { Recorded: true }) return null;
        if (kind == CommandKind.Range)
        {
            if (HasRangeEnd(request)) return null;
            return Volatile.Read(ref _readsToSkip) > 0 && Interlocked.Decrement(ref _readsToSkip) >= 0 ? null : ByteString.Empty;
        }

        return kind is CommandKind.Put or CommandKind.DeleteRange or CommandKind.Append
            && options.Headers is [{ Key: WriteEnvelope.NumberHeader } number]
                ? UnsafeByteOperations.UnsafeWrap(number.ValueBytes)
                : null;
    }

    private async Task<ByteString> CallAsync(
        Task<ByteString?>? streamed, CommandKind kind, Method<ByteString, ByteString> method, ByteString request, CallOptions options)
    {
        if (streamed is not null)
        {
            if (await streamed.ConfigureAwait(false) is { } answer) return answer;
            if (kind == CommandKind.Range) Volatile.Write(ref _readsToSkip, ReadsAfterDecline);
        }

        if (Interlocked.Increment(ref _unaryCalls) > 1) Open();
        try
        {
            using var call = calls.AsyncUnaryCall(method, null, options, request);
            return await call.ConfigureAwait(false);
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
        if (current is { IsClosing: false } || (refusedAt != 0 && Stopwatch.GetElapsedTime(refusedAt) < s_askAgainAfter)) return;
        var stream = new CallStream(s_maxIdleTime);
        if (Interlocked.CompareExchange(ref _stream, stream, current) != current) return;

        // The stream belongs to no caller's trace.
        ThreadPool.UnsafeQueueUserWorkItem(opened => _ = RunAsync(opened), stream, preferLocal: false);
    }

    private async Task RunAsync(CallStream stream)
    {
        if (!await stream.RunAsync(calls).ConfigureAwait(false)) Volatile.Write(ref _refusedAt, Stopwatch.GetTimestamp());
    }
}
