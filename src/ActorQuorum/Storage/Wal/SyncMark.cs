using System.Buffers.Binary;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// A marker in the write-ahead log that records how much of its segment had been flushed when it was written. Every batch header and
/// clean-stop record contains one. <see cref="LogRecovery"/> treats an invalid record before that offset as corruption, and one after it as
/// a torn write.
/// </summary>
/// <param name="Segment">The number of the segment.</param>
/// <param name="SyncedOffset">Everything before this offset was flushed successfully.</param>
/// <param name="OwnOffset">
/// The offset of the mark itself. It distinguishes a real mark from the same bytes inside a command's payload.
/// </param>
internal readonly record struct SyncMark(long Segment, long SyncedOffset, long OwnOffset)
{
    public void Write(Span<byte> payload)
    {
        BinaryPrimitives.WriteInt64LittleEndian(payload, Segment);
        BinaryPrimitives.WriteInt64LittleEndian(payload[8..], SyncedOffset);
        BinaryPrimitives.WriteInt64LittleEndian(payload[16..], OwnOffset);
    }

    /// <summary>Decodes a mark. Returns null if it is malformed or was not written for this segment and offset.</summary>
    public static SyncMark? TryRead(ReadOnlySpan<byte> payload, long segment, long offset)
    {
        if (payload.Length != Record.MarkPayloadBytes)
            return null;
        var mark = new SyncMark(
            BinaryPrimitives.ReadInt64LittleEndian(payload),
            BinaryPrimitives.ReadInt64LittleEndian(payload[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(payload[16..]));
        bool isValid = mark.Segment == segment && mark.OwnOffset == offset
            && mark.SyncedOffset >= SegmentHeader.SizeBytes && mark.SyncedOffset <= offset;
        return isValid ? mark : null;
    }

    /// <summary>
    /// Returns the highest flushed offset that any marker after an invalid record reports, or 0. Record boundaries are unknown from there
    /// on, so every offset is tried. The length field is checked first, so that few offsets need a CRC computation.
    /// </summary>
    public static long HighestAfter(ReadOnlySpan<byte> segment, int from, uint crc, long number)
    {
        const uint Length = Record.HeaderBytes + Record.MarkPayloadBytes;
        long highest = 0;
        for (int at = from; at <= segment.Length - Record.MarkBytes; at++)
        {
            if (BinaryPrimitives.ReadUInt32LittleEndian(segment[at..]) == Length
                && Record.TryRead(segment, at, crc, out Record record) is null && record.IsMark
                && TryRead(record.Payload, number, at) is { } mark)
            {
                highest = Math.Max(highest, mark.SyncedOffset);
            }
        }

        return highest;
    }
}
