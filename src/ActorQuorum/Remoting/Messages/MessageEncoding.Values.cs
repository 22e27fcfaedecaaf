using ActorQuorum.Platform;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Messages;

/// <content>Messages about damaged values.</content>
internal static partial class MessageEncoding
{
    private static IMessage ToWire(ValueMessage message) => message switch
    {
        ValueRequest m => new Wire.ValueRequest
        {
            Number = (ulong)m.Number,
            Values =
            {
                m.Values.Select(value =>
                    new Wire.WantedValue { Key = Wrap(value.Key), Revision = (ulong)value.Revision, Offset = (uint)value.Offset }),
            },
        },
        ValueReply m => new Wire.ValueReply
        {
            Number = (ulong)m.Number,
            Pieces = { m.Pieces.Select(piece => new Wire.ValuePiece { Bytes = Wrap(piece.Bytes), IsCompacted = piece.IsCompacted }) },
        },
        SnapshotWanted(var index) => new Wire.SnapshotWanted { Index = (ulong)index },
        SnapshotBaseWanted => new Wire.SnapshotBase(),
        SnapshotBase(var index, var revision) => new Wire.SnapshotBase { Index = (ulong)index, Revision = (ulong)revision },
        _ => throw Unsendable(message),
    };

    private static SnapshotBase FromWire(Wire.SnapshotBase m) => new(Number(m.Index), Number(m.Revision));

    private static ValueRequest FromWire(Wire.ValueRequest m) => new(
        Number(m.Number),
        [.. m.Values.Select(value => new WantedValue(value.Key.Memory, Number(value.Revision), (int)(value.Offset & int.MaxValue)))]);

    private static ValueReply FromWire(Wire.ValueReply m) =>
        new(Number(m.Number), [.. m.Pieces.Select(piece => new ValuePiece(piece.Bytes.Memory, piece.IsCompacted))]);

    private static ReadOnlySpan<byte> CheckValueCount(ReadOnlySpan<byte> message) =>
        WireReader.ExceedsFieldCount(message, ValueMessage.MaxValues + 1)
            ? throw new MalformedMessageException($"it has more than {ValueMessage.MaxValues} values")
            : message;
}
