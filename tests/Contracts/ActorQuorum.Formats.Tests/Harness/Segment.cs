using ActorQuorum.Durability.Wal;
using Record = ActorQuorum.Durability.Wal.Record;

namespace ActorQuorum.Formats.Tests.Harness;

internal sealed record StoredRecord(int Offset, int SizeBytes, RecordKind Kind, byte[] Payload)
{
    public int PayloadOffset => Offset + SizeBytes - Payload.Length;
}

internal static class Segment
{
    /// <summary>Returns the records up to the end of the segment, or up to the first damaged record.</summary>
    public static List<StoredRecord> ReadRecords(byte[] bytes)
    {
        _ = SegmentHeader.Read(bytes, "the segment", out var crc);
        List<StoredRecord> records = [];
        for (var at = SegmentHeader.SizeBytes; Record.TryRead(bytes, at, crc, out var record) is null; at += record.SizeBytes)
            records.Add(new(at, record.SizeBytes, record.Kind, record.Payload.ToArray()));
        return records;
    }
}
