using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// Splits an <see cref="OutcomeBatch"/> (the writes and results of user-defined command handlers) into several log entries and reassembles
/// it, because a handler may write more than one message can carry. The parts are consecutive entries, and only the last has an effect.
/// Each part begins with the number of parts before it and the number after it.
/// </summary>
internal sealed class OutcomeParts
{
    private readonly List<ReadOnlyMemory<byte>> _parts = [];

    /// <summary>The log indexes of the parts received so far of the newest multi-part batch, excluding its final part.</summary>
    private (long First, long Last) _incompleteRange = (0, -1);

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

    /// <summary>
    /// Whether more parts should follow this entry. No snapshot may end at such an entry, because snapshots do not contain incomplete
    /// batches.
    /// </summary>
    public bool IsOpenAt(long index) => index >= _incompleteRange.First && index <= _incompleteRange.Last;

    /// <summary>Adds the part in a log entry. Returns the batch if this is its last part, and otherwise null.</summary>
    public OutcomeBatch? Add(long index, ReadOnlyMemory<byte> request)
    {
        // Unless the previous entry was a part of an incomplete batch, drop the collected parts. A new leader can overwrite the last parts
        // of a batch, which then has no effect.
        if (!IsOpenAt(index - 1)) _parts.Clear();
        var position = 0;
        if (!Varint.TryRead(request.Span, ref position, out var before) || !Varint.TryRead(request.Span, ref position, out var after)
            || before != (ulong)_parts.Count)
        {
            _parts.Clear();
            return null;
        }

        _parts.Add(request[position..]);
        if (after > 0)
        {
            _incompleteRange = (index - (long)before, index);
            return null;
        }

        var batch = OutcomeBatch.Parser.ParseOrNull(Join());
        _parts.Clear();
        return batch;
    }

    private ReadOnlySpan<byte> Join()
    {
        if (_parts is [var only]) return only.Span;
        using var whole = new MemoryStream(_parts.Sum(part => part.Length));
        foreach (var part in _parts) whole.Write(part.Span);
        return whole.GetBuffer().AsSpan(0, (int)whole.Length);
    }
}
