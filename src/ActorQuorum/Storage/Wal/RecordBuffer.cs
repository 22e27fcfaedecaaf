using System.Buffers.Binary;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Encodes the records of a <see cref="WriteAheadLog"/> batch into a reusable buffer, so that they can be appended with one write.
/// <see cref="RecordPayload"/> decodes their payloads.
/// </summary>
internal sealed class RecordBuffer
{
    private byte[] _bytes = new byte[64 << 10];

    /// <summary>The CRC of the segment header, which seeds the CRC of each record.</summary>
    public uint HeaderCrc { get; set; }

    public int Count { get; private set; }

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Count);

    public void Clear() => Count = 0;

    public static long GetSize(Entry entry) =>
        Record.PrefixBytes + Record.HeaderBytes + RecordPayload.EntryHeaderBytes + (long)entry.Payload.Length;

    public static long GetSize(HardState state) =>
        Record.PrefixBytes + Record.HeaderBytes + RecordPayload.StateHeaderBytes
        + ((long)RecordPayload.MemberBytes * state.Founding.Length);

    public void Add(RecordKind kind, SyncMark mark)
    {
        mark.Write(BeginRecord(kind, 0, Record.MarkPayloadBytes));
        EndRecord(Record.MarkPayloadBytes);
    }

    /// <summary>Adds an entry record: index (8 bytes), term (8), kind (1) and command.</summary>
    public void Add(int group, Entry entry)
    {
        int size = RecordPayload.EntryHeaderBytes + entry.Payload.Length;
        Span<byte> payload = BeginRecord(entry.Kind == EntryKind.FeatureLevel ? RecordKind.LevelEntry : RecordKind.Entry, group, size);
        BinaryPrimitives.WriteInt64LittleEndian(payload, entry.Index);
        BinaryPrimitives.WriteInt64LittleEndian(payload[8..], entry.Term);
        payload[16] = (byte)entry.Kind;
        entry.Payload.Span.CopyTo(payload[RecordPayload.EntryHeaderBytes..]);
        EndRecord(size);
    }

    /// <summary>
    /// Adds a hard state record: term (8 bytes), vote (8), whether the cluster has accepted this data directory as a voter (1), the number
    /// of initial members (4), and each one's ID and incarnation (8 each). An incarnation identifies a member's data directory.
    /// </summary>
    public void Add(int group, HardState state)
    {
        int size = RecordPayload.StateHeaderBytes + (RecordPayload.MemberBytes * state.Founding.Length);
        Span<byte> payload = BeginRecord(RecordKind.State, group, size);
        BinaryPrimitives.WriteInt64LittleEndian(payload, state.Term);
        BinaryPrimitives.WriteUInt64LittleEndian(payload[8..], state.Vote.Value);
        payload[16] = state.Proven ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32LittleEndian(payload[17..], state.Founding.Length);
        payload = payload[RecordPayload.StateHeaderBytes..];
        foreach (Voter member in state.Founding)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(payload, member.Id.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(payload[8..], member.Incarnation);
            payload = payload[RecordPayload.MemberBytes..];
        }

        EndRecord(size);
    }

    public void AddTruncation(int group, long fromIndex)
    {
        BinaryPrimitives.WriteInt64LittleEndian(BeginRecord(RecordKind.Truncation, group, sizeof(long)), fromIndex);
        EndRecord(sizeof(long));
    }

    /// <summary>Adds a position record: kind (1 byte), index (8) and term (8).</summary>
    public void Add(int group, PositionKind kind, LogPosition position)
    {
        Span<byte> payload = BeginRecord(RecordKind.Snapshot, group, RecordPayload.PositionBytes);
        payload[0] = (byte)kind;
        BinaryPrimitives.WriteInt64LittleEndian(payload[1..], position.Index);
        BinaryPrimitives.WriteInt64LittleEndian(payload[9..], position.Term);
        EndRecord(RecordPayload.PositionBytes);
    }

    /// <summary>
    /// Starts a record of length (4 bytes), CRC (4), kind (1) and Raft group (4), and returns the space for its payload.
    /// <see cref="EndRecord"/> fills in the CRC.
    /// </summary>
    private Span<byte> BeginRecord(RecordKind kind, int group, int payloadBytes)
    {
        int size = checked(Record.PrefixBytes + Record.HeaderBytes + payloadBytes);
        if (_bytes.Length - Count < size)
            Array.Resize(ref _bytes, checked((int)Math.Max(Count + (long)size, Math.Min(2L * _bytes.Length, Array.MaxLength))));
        Span<byte> record = _bytes.AsSpan(Count, size);
        BinaryPrimitives.WriteInt32LittleEndian(record, Record.HeaderBytes + payloadBytes);
        record[Record.PrefixBytes] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(record[(Record.PrefixBytes + 1)..], group);
        return record[(Record.PrefixBytes + Record.HeaderBytes)..];
    }

    private void EndRecord(int payloadBytes)
    {
        Span<byte> record = _bytes.AsSpan(Count, Record.PrefixBytes + Record.HeaderBytes + payloadBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(record[4..], Crc32C.Append(HeaderCrc, record[Record.PrefixBytes..]));
        Count += record.Length;
    }
}
