using System.Text;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Deduplication;

/// <summary>
/// A memory budget for the write results that are remembered in order to respond to retries. It replaces a result that is too large with a
/// shorter one, and also serializes results for snapshots. <see cref="WriteSessions"/> and <see cref="IdempotencyKeys"/> each have an
/// instance.
/// </summary>
/// <param name="limitBytes">The limit for all payloads and error texts together.</param>
internal sealed class ResultBudget(long limitBytes)
{
    public const int MaxPayloadBytes = 4 << 10;

    /// <summary>Results up to this size are always kept and not counted, because the tables limit their number.</summary>
    private const int SmallBytes = 64;

    /// <summary>The highest gRPC status code.</summary>
    private const int MaxCode = 16;

    public long SizeBytes { get; private set; }

    /// <summary>
    /// Charges a result to the budget, and returns the form in which to store it. Every node must store the same form. Only the leader
    /// builds a large payload, whereas a follower gets the error <see cref="Rejection.ResponseLost"/> for it, so both are replaced by the
    /// same error.
    /// </summary>
    public CommandResult Keep(CommandResult result)
    {
        // A payload that is missing, too large or over budget becomes an error saying that the response was not kept. An error text that is
        // over budget is truncated, without splitting a surrogate pair.
        var fits = SizeBytes + SizeOf(result) <= limitBytes;
        if (result.Error == Rejection.ResponseLost.Error || result.Payload.Length > MaxPayloadBytes || (!fits && result.IsSuccess))
            result = Rejection.ResponseNotKept.At(result.Revision);
        else if (!fits && result.Error is { Length: > 2 * SmallBytes } error)
            result = result with { Error = error[..(char.IsHighSurrogate(error[SmallBytes - 1]) ? SmallBytes - 1 : SmallBytes)] };
        SizeBytes += SizeOf(result);
        return result;
    }

    public void Release(CommandResult result) => SizeBytes -= SizeOf(result);

    public static void Write(ISnapshotSink sink, CommandResult result)
    {
        var body = result.IsSuccess ? result.Payload.Span : Encoding.UTF8.GetBytes(result.Error!);
        sink.WriteNumbers(result.Code, result.Revision);
        sink.WriteSized(body);
    }

    public CommandResult Read(ISnapshotSource source)
    {
        var (code, revision) = (source.ReadNumber(), source.ReadNumber());
        if (code > MaxCode) throw source.CorruptionError($"a kept result has the code {code}");
        var body = source.ReadSized("a kept result");
        CommandResult result = code == 0 ? new(0, null, revision, body) : new((int)code, Encoding.UTF8.GetString(body), revision, default);
        SizeBytes += SizeOf(result);
        return result;
    }

    /// <summary>
    /// Returns the bytes that are charged: the payload beyond <see cref="SmallBytes"/>, or two bytes for each character of an error beyond
    /// twice that length.
    /// </summary>
    private static long SizeOf(CommandResult result) =>
        result.Error is { } error ? Math.Max(0, error.Length - (2 * SmallBytes)) * 2 : Math.Max(0, result.Payload.Length - SmallBytes);
}
