using System.Buffers.Binary;
using System.Text;
using ActorQuorum.Commands;
using Google.Protobuf;

namespace ActorQuorum.JournalFormats;

/// <summary>The key layout of one Akka.Persistence journal and its snapshot store, shared by the plugins and the state machine.</summary>
/// <remarks>
/// Each key consists of the journal root, the configured key prefix, a slash, a letter for the kind of key, and the kind's fields. For
/// example, <c>e</c> is an event record (the events of one atomic write), <c>h</c> is a head (the highest sequence number of a persistence
/// ID), <c>a</c> and <c>t</c> are the all-events and tag indexes, and <c>s</c> is a snapshot. Numbers are big-endian, so that keys sort
/// numerically. docs/internals/formats.md has the full table.
/// </remarks>
internal sealed class PersistenceKeys
{
    public const string DefaultPrefix = "actorquorum";

    public const string NameRule = "use 1 to 64 letters, digits, dots, hyphens and underscores";
    public const int MaxKeyBytes = 240;
    public const char ShareLetter = 'x';

    private const int MaxNameLength = 64;

    private readonly byte[] _root;

    public PersistenceKeys(string keyPrefix)
    {
        _root = [.. JournalRoot, .. Encoding.ASCII.GetBytes(keyPrefix), (byte)'/'];
        Prefix = keyPrefix;
        Eras = Key('v');
        Epoch = Key('o');
        LastWrite = Key('w');
        AllIndex = Key('a');
        Ids = Key('n');
        Uploads = Key('u');
    }

    /// <summary>The start of the keys of all journals.</summary>
    public static ReadOnlySpan<byte> JournalRoot => "akka-persistence/"u8;

    public string Prefix { get; }

    public KeyInterval All => WithPrefix(UnsafeByteOperations.UnsafeWrap(_root));

    /// <summary>
    /// The key of the <see cref="IssuedOffsets"/>, which list the eras. An era is the range of offsets that one Raft cluster has issued.
    /// This key sorts before <see cref="LastWrite"/>.
    /// </summary>
    public ByteString Eras { get; }

    /// <summary>The key of the list of <see cref="Repair"/>s. It sorts between <see cref="Eras"/> and <see cref="LastWrite"/>.</summary>
    public ByteString Repairs => field ??= Key('v', "r"u8);

    /// <summary>
    /// The key whose version is the number of the current epoch, a group of consecutive writes. Index keys and offsets begin with that
    /// number.
    /// </summary>
    public ByteString Epoch { get; }

    /// <summary>The key that every write of events changes.</summary>
    public ByteString LastWrite { get; }

    /// <summary>
    /// The key of the <see cref="SliceAssignment"/>, which lists the persistence IDs that this cluster owns in a sharded journal. It sorts
    /// after <see cref="LastWrite"/>, and does not exist in a journal on a single cluster.
    /// </summary>
    public ByteString Share => field ??= Key(ShareLetter);

    /// <summary>The key of the shard map (<see cref="JournalMap"/>). It follows <see cref="Share"/>.</summary>
    public ByteString Map => field ??= Key('y');

    /// <summary>The keys of events and snapshots. They come before <see cref="Share"/>.</summary>
    public KeyInterval Data => new(_root, Share.Memory);

    /// <summary>The prefix of the index of all events.</summary>
    public ByteString AllIndex { get; }

    /// <summary>The prefix of the list of persistence IDs.</summary>
    public ByteString Ids { get; }

    /// <summary>The prefix of the keys that mark unfinished uploads of large snapshots, which are stored in several chunks.</summary>
    public ByteString Uploads { get; }

    public static bool IsName(string text) =>
        text.Length is > 0 and <= MaxNameLength && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_');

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

    public static int GetEpoch(ByteString index, ByteString key) => BinaryPrimitives.ReadInt32BigEndian(key.Span[index.Length..]);

    public ByteString Head(KeyName id) => Key('h', id.Span);

    /// <summary>The key of a persistence ID in the list of persistence IDs.</summary>
    public ByteString Id(KeyName id) => Key('n', id.Span);

    public ByteString Record(KeyName id, long lastSequenceNr) => Key('e', id.Span, lastSequenceNr);

    /// <summary>The records that can contain events from a sequence number on.</summary>
    public KeyInterval Records(KeyName id, long fromSequenceNr) =>
        GetRange('e', id.Span) with { Start = Record(id, Math.Max(0, fromSequenceNr)).Memory };

    /// <summary>The prefix of a tag's index, or of the all-events index if <paramref name="tag"/> is the default value.</summary>
    public ByteString Index(KeyName tag) => tag.Span.IsEmpty ? AllIndex : Key('t', tag.Span);

    /// <summary>The key of a snapshot. The sequence number is inverted, so that the newest snapshot comes first.</summary>
    public ByteString Snapshot(KeyName id, long sequenceNr) => Key('s', id.Span, long.MaxValue - sequenceNr);

    /// <summary>The snapshots between two inclusive bounds, newest first.</summary>
    public KeyInterval Snapshots(KeyName id, long from, long to = long.MaxValue) =>
        new(Snapshot(id, to).Memory, After(Snapshot(id, from)).Memory);

    public ByteString DeleteMarkerKey(KeyName id) => Key('d', id.Span);

    public ByteString Upload(KeyName id) => Key('u', id.Span);

    public ByteString Chunk(Guid upload, long number) => Key('c', upload.ToByteArray(bigEndian: true), number);

    public KeyInterval Chunks(Guid upload) => GetRange('c', upload.ToByteArray(bigEndian: true));

    /// <summary>Returns the range of the keys of one kind that begin with <paramref name="name"/>, or by default of all.</summary>
    public KeyInterval GetRange(char kind, ReadOnlySpan<byte> name = default) => WithPrefix(Key(kind, name));

    /// <summary>Returns the persistence ID of a key from <see cref="Head"/> or <see cref="Id"/>.</summary>
    public KeyName GetName(ByteString key) => new(key.Memory[Ids.Length..]);

    /// <summary>The entry of a record in a tag's index, or in the index of all events if the tag is null.</summary>
    public ByteString IndexKey(string? tag, int epoch, KeyName id, long lastSequenceNr) => ByteString.CopyFrom(
        WriteIndexKey(stackalloc byte[MaxKeyBytes], tag is null ? default : KeyName.Of(tag), epoch, id, lastSequenceNr));

    public ByteString Key(char kind, ReadOnlySpan<byte> name = default, long? number = null) =>
        ByteString.CopyFrom(Write(stackalloc byte[MaxKeyBytes], kind, name, number));

    public ReadOnlySpan<byte> WriteIndexKey(Span<byte> buffer, KeyName tag, int epoch, KeyName id, long lastSequenceNr)
    {
        var length = Write(buffer, tag.Span.IsEmpty ? 'a' : 't', tag.Span).Length;
        BinaryPrimitives.WriteInt32BigEndian(buffer[length..], epoch);
        return Finish(buffer, length + sizeof(int), id.Span, lastSequenceNr);
    }

    /// <summary>Like <see cref="Key"/>, but builds the key in <paramref name="buffer"/> instead of allocating.</summary>
    public ReadOnlySpan<byte> Write(Span<byte> buffer, char kind, scoped ReadOnlySpan<byte> name, long? number = null)
    {
        _root.CopyTo(buffer);
        buffer[_root.Length] = (byte)kind;
        return Finish(buffer, _root.Length + 1, name, number);
    }

    private static Span<byte> Finish(Span<byte> buffer, int length, scoped ReadOnlySpan<byte> name, long? number)
    {
        name.CopyTo(buffer[length..]);
        length += name.Length;
        if (number is not { } value) return buffer[..length];
        BinaryPrimitives.WriteInt64BigEndian(buffer[length..], value);
        return buffer[..(length + sizeof(long))];
    }
}
