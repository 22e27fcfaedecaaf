using ActorQuorum.Remoting.Messages;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Encodings;

// Converts the messages of a snapshot transfer from the leader to a follower (offer, chunk and progress) to and from their protobuf form.
// Transfer is a prefix of the snapshot's hash, and Receipt is the follower's state. The last argument of ToEnum is the highest valid value.
internal static partial class MessageEncoding
{
    private const int DetailLimitCharacters = 1000;

    private static IMessage ToWire(SnapshotMessage message)
    {
        switch (message)
        {
            case SnapshotOffer m:
                return new Wire.SnapshotOffer
                {
                    Transfer = m.Transfer, Term = (ulong)m.Term, Index = (ulong)m.Index, EntryTerm = (ulong)m.EntryTerm,
                    SizeBytes = (ulong)m.SizeBytes,
                };
            case SnapshotChunk m:
                return new Wire.SnapshotChunk { Transfer = m.Transfer, Offset = (ulong)m.Offset, Crc = m.Crc, Bytes = Wrap(m.Bytes) };
            case SnapshotProgress m:
                var wire = new Wire.SnapshotProgress
                {
                    Transfer = m.Transfer, Offset = (ulong)m.Offset, Receipt = (Wire.SnapshotReceipt)m.Receipt,
                };
                if (m.Detail is { } detail) wire.Detail = detail;
                return wire;
            default:
                throw UnsendableError(message);
        }
    }

    private static SnapshotOffer FromWire(Wire.SnapshotOffer m)
    {
        var offer = new SnapshotOffer(m.Transfer, Number(m.Term), Number(m.Index), Number(m.EntryTerm), Number(m.SizeBytes));
        return offer is { Index: > 0, EntryTerm: > 0, SizeBytes: > 0 } && offer.EntryTerm <= offer.Term
            ? offer
            : throw new MalformedMessageException(
                $"a snapshot cannot have {offer.SizeBytes} bytes up to entry {offer.Index} of term {offer.EntryTerm} in term {offer.Term}");
    }

    private static SnapshotChunk FromWire(Wire.SnapshotChunk m) => new(m.Transfer, Number(m.Offset), m.Crc, m.Bytes.Memory);

    private static SnapshotProgress FromWire(Wire.SnapshotProgress m) => new(
        m.Transfer, Number(m.Offset), ToEnum((int)m.Receipt, SnapshotReceipt.Refused),
        m.HasDetail ? m.Detail[..Math.Min(m.Detail.Length, DetailLimitCharacters)] : null);
}
