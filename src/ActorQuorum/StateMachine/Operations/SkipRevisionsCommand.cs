using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// Encodes and decodes <see cref="CommandKind.SkipRevisions"/>, which advances the store's revision after a restore, past any that the
/// original cluster may have issued. Its payload is a <see cref="NumberSkip"/>: the target (8 bytes) and the fallback (8 bytes).
/// </summary>
internal static class SkipRevisionsCommand
{
    private const int SizeBytes = 2 * sizeof(long);
    private const long MaxNumber = 1L << 53;

    public static ReadOnlyMemory<byte> Encode(NumberSkip skip)
    {
        var buffer = new byte[Command.PrefixBytes + SizeBytes];
        BinaryPrimitives.WriteInt64LittleEndian(buffer.AsSpan(Command.PrefixBytes), skip.Target);
        BinaryPrimitives.WriteInt64LittleEndian(buffer.AsSpan(Command.PrefixBytes + sizeof(long)), skip.Fallback);
        return Command.AddPrefix(buffer, CommandKind.SkipRevisions, Caller.Process);
    }

    public static Rejection? Read(ReadOnlySpan<byte> request, out NumberSkip skip)
    {
        skip = request.Length == SizeBytes
            ? new(BinaryPrimitives.ReadInt64LittleEndian(request), BinaryPrimitives.ReadInt64LittleEndian(request[sizeof(long)..]))
            : default;
        return skip is { Target: >= 0 and <= MaxNumber, Fallback: >= 2 and <= MaxNumber } ? null : Rejection.MalformedMessage;
    }
}
