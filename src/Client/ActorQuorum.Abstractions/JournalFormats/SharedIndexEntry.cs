using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// An entry in the journal's all-events or tag index. It identifies an event record, and has the offset of the record's last event.
/// </summary>
internal readonly record struct IndexEntry(KeyName Id, long LastSequenceNr, long LastOffset, long Revision)
{
    public bool RefersTo(KeyName id, long lastSequenceNr) => LastSequenceNr == lastSequenceNr && Id.Span.SequenceEqual(id.Span);
}

/// <summary>
/// Packs several journal index entries of one append into a single key, because the overhead of a key far exceeds the size of an entry. The
/// key contains the revision and the last entry, so one range search finds the key that holds any entry.
/// </summary>
internal static class SharedIndexEntry
{
    /// <summary>Kept small, because deleting one entry rewrites the others.</summary>
    public const int MaxEntries = 16;

    private const byte Format = 2;

    /// <summary>Distinguishes a shared key from an ordinary index key. No <see cref="KeyName"/> begins with this byte.</summary>
    private const byte SharedKeyTag = 0xfe;

    /// <summary>Returns the range to search for an entry. Only the first key in this range can contain it.</summary>
    public static KeyInterval GetSearchRange(ByteString index, int epoch, long revision, KeyName id, long lastSequenceNr)
    {
        // The range ends at the common prefix of the next revision's keys, which is a key without an ID and a sequence number.
        var nextRevision = GetKey(index, epoch, revision + 1, default, 0).AsMemory(..^sizeof(long));
        return new(GetKey(index, epoch, revision, id, lastSequenceNr), nextRevision);
    }

    /// <summary>
    /// Builds a shared key: index prefix, epoch number (the upper half of the entries' offsets), <see cref="SharedKeyTag"/>, revision, and
    /// the persistence ID and sequence number of the last entry.
    /// </summary>
    public static byte[] GetKey(ByteString index, int epoch, long revision, KeyName id, long lastSequenceNr)
    {
        byte[] key = [.. index.Span, .. stackalloc byte[4], SharedKeyTag, .. stackalloc byte[8], .. id.Span, .. stackalloc byte[8]];
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(index.Length), epoch);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(index.Length + sizeof(int) + 1), revision);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(^sizeof(long)), lastSequenceNr);
        return key;
    }

    /// <summary>
    /// Encodes the value of a shared key. Only the lower half of each offset is stored, because the key contains the upper half.
    /// </summary>
    public static byte[] Encode(ReadOnlySpan<IndexEntry> entries, PackedWriter scratch)
    {
        Invariant.Check(entries.Length is > 0 and <= MaxEntries, $"a shared key cannot have {entries.Length} entries");
        scratch.Reset();
        foreach (var entry in entries) scratch.Bytes(entry.Id.Span).Number(entry.LastSequenceNr).Number((uint)entry.LastOffset);
        return [Format, .. scratch.Written[1..]];
    }

    public static List<IndexEntry> Decode(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, int epoch, long revision)
    {
        var reader = PackedReader.FromMemory(key, value, Format);
        List<IndexEntry> entries = [];
        while (!reader.IsAtEnd && entries.Count < MaxEntries)
        {
            var id = reader.Name();
            var lastSequenceNr = reader.Number();
            var lastOffset = Epoch.GetOffsetBefore(epoch) | (uint)reader.Number();
            entries.Add(new(id, lastSequenceNr, lastOffset, revision));
        }

        return reader.IsAtEnd && entries.Count > 0 ? entries : throw reader.Corrupt();
    }

    /// <summary>
    /// Returns the entry whose persistence ID and sequence number appear in the index key itself, without its offset. A shared key can
    /// still be named after an entry that has been deleted from its value.
    /// </summary>
    public static IndexEntry ReadName(ByteString index, KeyValue stored)
    {
        var start = index.Length + sizeof(int);
        if (stored.Key[start] == SharedKeyTag) start += 1 + sizeof(long);
        var id = new KeyName(stored.Key.Memory[start..^sizeof(long)]);
        return new(id, PersistenceKeys.GetSequenceNr(stored.Key), LastOffset: 0, stored.CreateRevision);
    }

    /// <summary>Returns the entries of an index key, whether it is shared or not.</summary>
    public static List<IndexEntry> Read(ByteString index, KeyValue stored)
    {
        var key = stored.Key;
        var epoch = PersistenceKeys.GetEpoch(index, key);
        return key[index.Length + sizeof(int)] == SharedKeyTag
            ? Decode(key.Span, stored.Value.Memory, epoch, stored.CreateRevision)
            : [ReadName(index, stored) with { LastOffset = Epoch.GetLastOffset(epoch, stored) }];
    }
}
