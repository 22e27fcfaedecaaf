using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>An index entry: the key of a record, and the offset of its last event.</summary>
internal readonly record struct IndexEntry(KeyName Id, long LastSequenceNr, long LastOffset, long Revision)
{
    public bool Names(KeyName id, long lastSequenceNr) => LastSequenceNr == lastSequenceNr && Id.Span.SequenceEqual(id.Span);
}

/// <summary>
/// One key for several entries that an append adds to an index, because a key costs much more than its bytes. The key names the revision
/// and the last entry, so one search finds the key of any entry. Releases before 0.9.0 refuse its value.
/// </summary>
internal static class SharedEntry
{
    /// <summary>A delete writes the other entries again, so there are few.</summary>
    public const int MaxEntries = 16;

    private const byte Format = 2;

    /// <summary>No name begins with this byte.</summary>
    private const byte Marker = 0xfe;

    /// <summary>The first key of this range is the only one that can have the entry.</summary>
    public static KeyInterval Search(ByteString index, int epoch, long revision, KeyName id, long lastSequenceNr)
    {
        var nextRevision = GetKey(index, epoch, revision + 1, default, 0).AsMemory(..^sizeof(long));
        return new(GetKey(index, epoch, revision, id, lastSequenceNr), nextRevision);
    }

    public static byte[] GetKey(ByteString index, int epoch, long revision, KeyName id, long lastSequenceNr)
    {
        byte[] key = [.. index.Span, .. stackalloc byte[4], Marker, .. stackalloc byte[8], .. id.Span, .. stackalloc byte[8]];
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(index.Length), epoch);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(index.Length + sizeof(int) + 1), revision);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(^sizeof(long)), lastSequenceNr);
        return key;
    }

    public static byte[] Encode(ReadOnlySpan<IndexEntry> entries, PackedWriter scratch)
    {
        Invariant.Check(entries.Length is > 0 and <= MaxEntries, $"a shared key cannot have {entries.Length} entries");
        scratch.Reset();
        foreach (var entry in entries) scratch.Bytes(entry.Id.Span).Number(entry.LastSequenceNr).Number((uint)entry.LastOffset);
        return [Format, .. scratch.Written[1..]];
    }

    public static List<IndexEntry> Decode(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, int epoch, long revision)
    {
        var reader = new PackedReader(key, value.Span, Format);
        List<IndexEntry> entries = [];
        while (!reader.IsAtEnd && entries.Count < MaxEntries)
        {
            var id = reader.Name(value);
            var lastSequenceNr = reader.Number();
            var lastOffset = Epoch.GetOffsetBefore(epoch) | (uint)reader.Number();
            entries.Add(new(id, lastSequenceNr, lastOffset, revision));
        }

        return reader.IsAtEnd && entries.Count > 0 ? entries : throw reader.Damaged();
    }

    /// <summary>Returns the entry that an index key is named after, without its offset. A shared key may no longer have it.</summary>
    public static IndexEntry ReadName(ByteString index, KeyValue stored)
    {
        var start = index.Length + sizeof(int);
        if (stored.Key[start] == Marker) start += 1 + sizeof(long);
        var id = new KeyName(stored.Key.Memory[start..^sizeof(long)]);
        return new(id, PersistenceKeys.GetSequenceNr(stored.Key), LastOffset: 0, stored.CreateRevision);
    }

    /// <summary>Returns the entries of an index key, whether it is shared or not.</summary>
    public static List<IndexEntry> Read(ByteString index, KeyValue stored)
    {
        var key = stored.Key;
        var epoch = PersistenceKeys.GetEpoch(index, key);
        var revision = stored.CreateRevision;
        return key[index.Length + sizeof(int)] == Marker
            ? Decode(key.Span, stored.Value.Memory, epoch, revision)
            : [new(PersistenceKeys.GetId(index, key), PersistenceKeys.GetSequenceNr(key), Epoch.GetLastOffset(epoch, stored), revision)];
    }
}
