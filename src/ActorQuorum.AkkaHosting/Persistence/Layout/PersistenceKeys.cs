using System.Buffers.Binary;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Duties.Alarms;
using Google.Protobuf;

namespace ActorQuorum.AkkaHosting.Persistence.Layout;

/// <summary>Builds the keys of one plugin instance. docs/internals/formats.md describes them.</summary>
internal sealed class PersistenceKeys
{
    private readonly byte[] _root;

    public PersistenceKeys(string keyPrefix)
    {
        _root = [.. PersistenceQuota.KeyRoot, .. Encoding.ASCII.GetBytes(keyPrefix), (byte)'/'];
        (Epoch, LastWrite, AllIndex, Ids, Uploads) = (Key('o'), Key('w'), Key('a'), Key('n'), Key('u'));
    }

    /// <summary>The key whose version is the number of the current <see cref="Layout.Epoch"/>.</summary>
    public ByteString Epoch { get; }

    /// <summary>The key that every write of events changes.</summary>
    public ByteString LastWrite { get; }

    /// <summary>The prefix of the index of all events.</summary>
    public ByteString AllIndex { get; }

    /// <summary>The prefix of the list of persistence ids.</summary>
    public ByteString Ids { get; }

    /// <summary>The prefix of the markers of unfinished snapshots.</summary>
    public ByteString Uploads { get; }

    /// <summary>Returns the number at the end of a record's key or of an index key.</summary>
    public static long GetSequenceNr(ByteString key) => BinaryPrimitives.ReadInt64BigEndian(key.Span[^sizeof(long)..]);

    public static long GetSnapshotSequenceNr(ByteString key) => long.MaxValue - GetSequenceNr(key);

    /// <summary>Returns the first key that is greater than <paramref name="key"/>.</summary>
    public static ByteString After(ByteString key) => UnsafeByteOperations.UnsafeWrap((byte[])[.. key.Span, 0]);

    public static KeyInterval WithPrefix(ByteString prefix)
    {
        var end = prefix.Span.TrimEnd((byte)0xff).ToArray();
        end[^1]++;
        return new(prefix.Memory, end);
    }

    /// <summary>Returns the prefix of an epoch's keys in an index.</summary>
    public static ByteString IndexEpoch(ByteString index, int epoch)
    {
        var key = new byte[index.Length + sizeof(int)];
        index.Span.CopyTo(key);
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(index.Length), epoch);
        return UnsafeByteOperations.UnsafeWrap(key);
    }

    public static ByteString IndexKey(ByteString index, int epoch, KeyName id, long lastSequenceNr)
    {
        var key = new byte[index.Length + sizeof(int) + id.Span.Length + sizeof(long)];
        index.Span.CopyTo(key);
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(index.Length), epoch);
        id.Span.CopyTo(key.AsSpan(index.Length + sizeof(int)));
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(^sizeof(long)), lastSequenceNr);
        return UnsafeByteOperations.UnsafeWrap(key);
    }

    public static int GetEpoch(ByteString index, ByteString key) => BinaryPrimitives.ReadInt32BigEndian(key.Span[index.Length..]);

    public static KeyName GetId(ByteString index, ByteString key) => KeyName.FromKey(key.Span[(index.Length + sizeof(int))..^sizeof(long)]);

    public ByteString Head(KeyName id) => Key('h', id.Span);

    public ByteString Id(KeyName id) => Key('n', id.Span);

    public ByteString Record(KeyName id, long lastSequenceNr) => Key('e', id.Span, lastSequenceNr);

    /// <summary>The records that can contain events from a sequence number on.</summary>
    public KeyInterval Records(KeyName id, long fromSequenceNr) =>
        WithPrefix(Key('e', id.Span)) with { Start = Record(id, Math.Max(0, fromSequenceNr)).Memory };

    /// <summary>The prefix of a tag's index.</summary>
    public ByteString TagIndex(string tag) => Key('t', KeyName.Of(tag).Span);

    /// <summary>The number is inverted, so that the newest snapshot comes first.</summary>
    public ByteString Snapshot(KeyName id, long sequenceNr) => Key('s', id.Span, long.MaxValue - sequenceNr);

    public ByteString Upload(KeyName id) => Key('u', id.Span);

    public ByteString Chunk(Guid upload, long number) => Key('c', upload.ToByteArray(bigEndian: true), number);

    public KeyInterval Chunks(Guid upload) => WithPrefix(Key('c', upload.ToByteArray(bigEndian: true)));

    private ByteString Key(char kind, ReadOnlySpan<byte> name = default, long? number = null)
    {
        var key = new byte[_root.Length + 1 + name.Length + (number is null ? 0 : sizeof(long))];
        _root.CopyTo(key, 0);
        key[_root.Length] = (byte)kind;
        name.CopyTo(key.AsSpan(_root.Length + 1));
        if (number is { } value) BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(^sizeof(long)), value);
        return UnsafeByteOperations.UnsafeWrap(key);
    }
}
