using System.Buffers.Binary;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Decodes the payloads of the write-ahead log records that <see cref="RecordBuffer"/> encodes. Each method returns null for a malformed
/// payload (docs/internals/formats.md, "Payloads").
/// </summary>
internal static class RecordPayload
{
    /// <summary>The size of an entry's index, term and kind. The command follows.</summary>
    public const int EntryHeaderBytes = 17;

    /// <summary>
    /// The size of a hard state's term (8 bytes), vote (8), <see cref="HardState.Proven"/> flag (1) and number of initial members (4).
    /// Those members follow. The flag says whether the cluster has accepted this data directory as a voter.
    /// </summary>
    public const int StateHeaderBytes = 21;

    /// <summary>The size of an initial member's ID and incarnation, which identifies its data directory.</summary>
    public const int MemberBytes = 16;

    /// <summary>The size of a position's kind, index and term.</summary>
    public const int PositionBytes = 17;

    /// <summary>Decodes an entry. The command is copied, so the caller can reuse the buffer.</summary>
    public static Entry? TryReadEntry(ReadOnlySpan<byte> payload) => payload.Length < EntryHeaderBytes
        ? null
        : new Entry(
            BinaryPrimitives.ReadInt64LittleEndian(payload),
            BinaryPrimitives.ReadInt64LittleEndian(payload[8..]),
            (EntryKind)payload[16],
            payload[EntryHeaderBytes..].ToArray());

    /// <summary>Like <see cref="TryReadEntry"/>, but keeps only the size of a command.</summary>
    public static Entry? TryReadUnloaded(ReadOnlySpan<byte> payload) =>
        payload.Length <= EntryHeaderBytes || (EntryKind)payload[16] != EntryKind.Command
            ? TryReadEntry(payload)
            : new Entry(
                BinaryPrimitives.ReadInt64LittleEndian(payload), BinaryPrimitives.ReadInt64LittleEndian(payload[8..]), EntryKind.Command,
                default) { UnloadedBytes = payload.Length - EntryHeaderBytes };

    public static HardState? TryReadState(ReadOnlySpan<byte> payload)
    {
        if (payload.Length < StateHeaderBytes || payload[16] > 1)
            return null;
        int count = BinaryPrimitives.ReadInt32LittleEndian(payload[17..]);
        ReadOnlySpan<byte> rest = payload[StateHeaderBytes..];
        // Check the count before allocating memory for the members.
        if (count < 0 || rest.Length != (long)count * MemberBytes)
            return null;
        var initialMembers = new Voter[count];
        for (int i = 0; i < count; i++, rest = rest[MemberBytes..])
        {
            initialMembers[i] = new Voter(
                new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(rest)), BinaryPrimitives.ReadUInt64LittleEndian(rest[8..]));
        }

        return new HardState(
            BinaryPrimitives.ReadInt64LittleEndian(payload),
            new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(payload[8..])),
            payload[16] == 1,
            [.. initialMembers]);
    }

    public static long? TryReadTruncation(ReadOnlySpan<byte> payload) =>
        payload.Length == sizeof(long) ? BinaryPrimitives.ReadInt64LittleEndian(payload) : null;

    /// <summary>Whether the record contains the position of a group's log at the start of its segment.</summary>
    public static bool IsStartPosition(Record record) =>
        record.Kind == RecordKind.Snapshot && TryReadPosition(record.Payload) is (PositionKind.SegmentBegins, _);

    public static (PositionKind Kind, LogPosition Position)? TryReadPosition(ReadOnlySpan<byte> payload)
    {
        if (payload.Length != PositionBytes || payload[0] > (byte)PositionKind.Reset)
            return null;
        var position = new LogPosition(
            BinaryPrimitives.ReadInt64LittleEndian(payload[1..]), BinaryPrimitives.ReadInt64LittleEndian(payload[9..]));
        return position.Index < 0 || position.Term < 0 ? null : ((PositionKind)payload[0], position);
    }
}
