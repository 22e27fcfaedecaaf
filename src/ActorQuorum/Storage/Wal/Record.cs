using System.Buffers.Binary;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>The kind of a record in the write-ahead log. The numbers are part of the file format.</summary>
internal enum RecordKind
{
    /// <summary>Begins a batch, and records how much of the segment had already been flushed.</summary>
    Batch = 1,

    Entry = 2,

    /// <summary>The Raft hard state, including the term and the vote.</summary>
    State = 3,

    /// <summary>Removes the entry at an index and all later entries.</summary>
    Truncation = 4,

    /// <summary>The node stopped cleanly. Everything before this record was flushed.</summary>
    CleanStop = 5,

    /// <summary>A log position at which a snapshot ends or a segment begins. See <see cref="PositionKind"/>.</summary>
    Snapshot = 6,

    /// <summary>
    /// An entry that raises the feature level (the cluster-wide format version). It has its own record kind, so that a reader without
    /// feature levels rejects the log.
    /// </summary>
    LevelEntry = 7,
}

/// <summary>
/// A view of one record in a segment of the <see cref="WriteAheadLog"/>. Its layout is length, CRC, kind, Raft group and payload
/// (docs/internals/formats.md, "Record").
/// </summary>
internal readonly ref struct Record
{
    /// <summary>The size of the length and CRC fields, which are not included in the stored length.</summary>
    public const int PrefixBytes = 8;

    /// <summary>The size of the kind and group fields, which are included in the stored length.</summary>
    public const int HeaderBytes = 5;

    /// <summary>
    /// The size of a <see cref="SyncMark"/>, which is the payload of <see cref="RecordKind.Batch"/> and <see cref="RecordKind.CleanStop"/>
    /// records.
    /// </summary>
    public const int MarkPayloadBytes = 24;

    public const int MarkBytes = PrefixBytes + HeaderBytes + MarkPayloadBytes;

    private Record(ReadOnlySpan<byte> body)
    {
        Kind = (RecordKind)body[0];
        Group = BinaryPrimitives.ReadInt32LittleEndian(body[1..]);
        Payload = body[HeaderBytes..];
    }

    public RecordKind Kind { get; }

    public int Group { get; }

    public ReadOnlySpan<byte> Payload { get; }

    public int SizeBytes => PrefixBytes + HeaderBytes + Payload.Length;

    public bool IsMark => Kind is RecordKind.Batch or RecordKind.CleanStop;

    /// <summary>Reads a record. <paramref name="crc"/> is the CRC of the segment header, which seeds the record's CRC.</summary>
    /// <returns>An error message, or null on success.</returns>
    public static string? TryRead(ReadOnlySpan<byte> segment, int offset, uint crc, out Record record)
    {
        record = default;
        ReadOnlySpan<byte> rest = segment[offset..];
        if (rest.Length < PrefixBytes)
            return $"a record ends after {rest.Length} bytes";
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(rest);
        if (length < HeaderBytes)
            return $"a record's length is {length}, but the minimum is {HeaderBytes}";
        if (length > (uint)(rest.Length - PrefixBytes))
            return $"a record's length is {length}, but only {rest.Length - PrefixBytes} bytes follow";
        ReadOnlySpan<byte> body = rest.Slice(PrefixBytes, (int)length);
        if (Crc32C.Append(crc, body) != BinaryPrimitives.ReadUInt32LittleEndian(rest[4..]))
            return "a record's checksum does not match";
        record = new Record(body);
        return null;
    }
}
