using System.Runtime.CompilerServices;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Streamed;

/// <summary>A request whose method has raw messages.</summary>
internal readonly record struct RawCall(CommandKind Kind, Method<ByteString, ByteString> Method, ByteString Request)
{
    public bool HasHeader => Kind != CommandKind.Process && !Command.IsForJournal(Kind);
}

/// <summary>
/// Makes the first attempt of a small call on the stream of the node that is answering. Nearly all such calls soon succeed. Any other
/// attempt goes to the layers that watch and repeat calls, which treat it as their own first one.
/// </summary>
internal sealed class ShortWay(Session session)
{
    private const int MaxCopiedBytes = 64 << 10;

    private readonly NumberedWrites _writes = new(session);
    private readonly ConditionalWeakTable<Endpoint, SmallCalls> _calls = [];

    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public async Task<ByteString> ReadAsync(RawCall read, bool needsLeader, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var deadline = Deadline.After(timeout);
        var node = session.Responsive;
        var begun = node is null ? null : GetCalls(node).TryStream(read, ByteString.Empty, timeout, cancellationToken);
        if (begun is not null)
        {
            using (begun.CancelWith(cancellationToken)) await begun.Task.AnyContext();
            if (begun.Answer is { } answer && !IsFromStranger(read, answer))
            {
                session.OnAnswered(node!, needsLeader);
                return answer;
            }
        }

        var rules = new CallRules(Repetition.Harmless, deadline, Supervision.Copies)
        {
            NeedsLeader = needsLeader, First = begun is null ? null : node, HasEncodedHeader = true,
        };
        return await session.CallAsync(Continue(read, begun), rules, cancellationToken).AnyContext();
    }

    /// <inheritdoc cref="NumberedWrites.CallAsync"/>
    public async Task<ByteString> WriteAsync(
        RawCall write, ReadOnlyMemory<byte> key, TimeSpan timeout, bool isNewMethod, CancellationToken cancellationToken)
    {
        var deadline = Deadline.After(timeout);

        // A stream cannot carry an idempotency key.
        var node = key.IsEmpty ? session.Responsive : null;
        using var number = node is not null && GetCalls(node).HasStream ? _writes.Numbers?.Begin() : null;
        var begun = number is null
            ? null
            : GetCalls(node!).TryStream(write, UnsafeByteOperations.UnsafeWrap(number.Bytes), timeout, cancellationToken);
        if (begun is not null)
        {
            using (begun.CancelWith(cancellationToken)) await begun.Task.AnyContext();
            if (begun.Answer is { } answer && !IsFromStranger(write, answer))
            {
                session.OnAnswered(node!, needsLeader: true);
                return answer;
            }
        }

        var supervision = write.Request.Length <= MaxCopiedBytes ? Supervision.Copies : Supervision.Moves;
        var rules = NumberedWrites.GetRules(deadline, supervision) with
        {
            IsNewMethod = isNewMethod, First = begun is null ? null : node, HasEncodedHeader = write.HasHeader,
        };
        return await _writes.CallAsync(Continue(write, begun, key.IsEmpty), rules, key, number, cancellationToken).AnyContext();
    }

    private bool IsFromStranger(RawCall call, ByteString answer) =>
        call.HasHeader && session.Home.IsStranger(AnswerHeaders.ReadClusterId(answer));

    private SmallCalls GetCalls(Endpoint node) => _calls.GetValue(node, static node => new(node.Calls));

    /// <summary>Returns a function that starts unary calls. Its first use awaits <paramref name="begun"/> instead, if set.</summary>
    private Func<Endpoint, CallOptions, AsyncUnaryCall<ByteString>> Continue(RawCall call, OpenCall? begun, bool isPlain = true) =>
        (node, options) => isPlain
            ? GetCalls(node).Start(call, Interlocked.Exchange(ref begun, null), options)
            : node.Calls.AsyncUnaryCall(call.Method, null, options, call.Request);
}
