using ActorQuorum.Remoting.Messages;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Encodings;

// Converts the messages with which a member repairs corrupt values and index ranges from its peers, negotiates an incremental snapshot, and
// reports its write rate limits, to and from their protobuf form. A field whose name ends in AndOne holds its value plus one, because the
// value can be -1.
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
        // This request has no fields, so an empty SnapshotBase (its response type) encodes it. The receiver tells the two apart by the
        // manifest, which is the code for the kind of message.
        SnapshotBaseWanted => new Wire.SnapshotBase(),
        SnapshotBase(var index, var revision) => new Wire.SnapshotBase { Index = (ulong)index, Revision = (ulong)revision },
        IndexRangeRequest m => new Wire.IndexRangeRequest
        {
            Number = (ulong)m.Number,
            From = Wrap(m.From),
            FromRevision = (ulong)m.FromRevision,
            To = Wrap(m.To),
            Revision = (ulong)m.Revision,
            MaxCompactedAndOne = (ulong)(m.MaxCompacted + 1),
            MaxJournalsCompactedAndOne = (ulong)(m.MaxJournalsCompacted + 1),
        },
        IndexRangeReply m => new Wire.IndexRangeReply
        {
            Number = (ulong)m.Number, Versions = { m.Versions.Select(ToWire) }, IsLast = m.IsLast,
        },
        _ => throw UnsendableError(message),
    };

    private static Wire.RangeVersion ToWire(RangeVersion m) => new()
    {
        Key = Wrap(m.Key),
        Revision = (ulong)m.Revision,
        CreateRevision = (ulong)m.CreateRevision,
        Version = (ulong)m.Version,
        Lease = m.Lease,
        Value = Wrap(m.Value),
    };

    private static IndexRangeRequest FromWire(Wire.IndexRangeRequest m) =>
        new(Number(m.Number), m.From.Memory, long.CreateSaturating(m.FromRevision), m.To.Memory, Number(m.Revision))
        {
            MaxCompacted = Number(m.MaxCompactedAndOne) - 1, MaxJournalsCompacted = Number(m.MaxJournalsCompactedAndOne) - 1,
        };

    private static IndexRangeReply FromWire(Wire.IndexRangeReply m) => new(Number(m.Number), [.. m.Versions.Select(FromWire)], m.IsLast);

    private static RangeVersion FromWire(Wire.RangeVersion m) =>
        new(m.Key.Memory, Number(m.Revision), Number(m.CreateRevision), Number(m.Version), m.Lease, m.Value.Memory);

    private static WriteRateLimits FromWire(Wire.WritePace m) =>
        new(Math.Max(1, long.CreateSaturating(m.WriteBytes)), long.CreateSaturating(m.DeleteBytes));

    private static SnapshotBase FromWire(Wire.SnapshotBase m) => new(Number(m.Index), Number(m.Revision));

    private static ValueRequest FromWire(Wire.ValueRequest m) => new(
        Number(m.Number),
        [.. m.Values.Select(value => new WantedValue(value.Key.Memory, Number(value.Revision), (int)(value.Offset & int.MaxValue)))]);

    private static ValueReply FromWire(Wire.ValueReply m) =>
        new(Number(m.Number), [.. m.Pieces.Select(piece => new ValuePiece(piece.Bytes.Memory, piece.IsCompacted))]);
}
