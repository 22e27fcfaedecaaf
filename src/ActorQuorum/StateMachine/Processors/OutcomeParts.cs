using ActorQuorum.Commands;
using ActorQuorum.Platform;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// Cuts an <see cref="OutcomeBatch"/> into commands, and joins them again. A handler may write more than one message can carry. The parts
/// are consecutive entries, and only the last one has an effect. Each begins with the numbers of the parts before and after it.
/// </summary>
internal sealed class OutcomeParts
{
    private readonly List<ReadOnlyMemory<byte>> _earlier = [];

    /// <summary>The entries of the newest batch that further parts should follow.</summary>
    private (long First, long Last) _open = (0, -1);

    public static bool Is(ReadOnlySpan<byte> command) => command is [_, (byte)CommandKind.Outcomes, ..];

    public static List<ReadOnlyMemory<byte>> Encode(OutcomeBatch batch, int partBytes)
    {
        var whole = batch.ToByteArray();
        var count = (whole.Length + partBytes - 1) / partBytes;
        List<ReadOnlyMemory<byte>> commands = new(count);
        for (var before = 0; before < count; before++)
        {
            var after = count - before - 1;
            var piece = after == 0 ? whole.AsSpan(before * partBytes) : whole.AsSpan(before * partBytes, partBytes);
            var buffer = new byte[Command.PrefixBytes + Varint.GetSize((ulong)before) + Varint.GetSize((ulong)after) + piece.Length];
            var position = Varint.Write(buffer, Command.PrefixBytes, (ulong)before);
            position = Varint.Write(buffer, position, (ulong)after);
            piece.CopyTo(buffer.AsSpan(position));
            commands.Add(Command.AddPrefix(buffer, CommandKind.Outcomes, Caller.Process));
        }

        return commands;
    }

    /// <summary>Whether more parts should follow this entry. A snapshot does not contain parts, so none may end there.</summary>
    public bool IsOpenAt(long index) => index >= _open.First && index <= _open.Last;

    /// <summary>Takes the part in an entry. Returns the batch after its last part, and otherwise null.</summary>
    public OutcomeBatch? Add(long index, ReadOnlyMemory<byte> request)
    {
        // A new leader can replace the last parts of a batch, which then has no effect.
        if (!IsOpenAt(index - 1)) _earlier.Clear();
        var position = 0;
        if (!Varint.TryRead(request.Span, ref position, out var before) || !Varint.TryRead(request.Span, ref position, out var after)
            || before != (ulong)_earlier.Count)
        {
            _earlier.Clear();
            return null;
        }

        _earlier.Add(request[position..]);
        if (after == 0) return Join();
        _open = (index - (long)before, index);
        return null;
    }

    private OutcomeBatch? Join()
    {
        try
        {
            if (_earlier is [var only]) return OutcomeBatch.Parser.ParseFrom(only.Span);
            using var whole = new MemoryStream(_earlier.Sum(part => part.Length));
            foreach (var part in _earlier) whole.Write(part.Span);
            return OutcomeBatch.Parser.ParseFrom(whole.GetBuffer(), 0, (int)whole.Length);
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
        finally
        {
            _earlier.Clear();
        }
    }
}
