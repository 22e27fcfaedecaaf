using System.Buffers.Binary;
using ActorQuorum.Commands;
using Google.Protobuf;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// Builds the journal keys of one projection: its slot (its stored position), its counters, and the copies of deleted events and the
/// erasure notices that are retained until it has processed them.
/// </summary>
internal readonly record struct SlotKeys(PersistenceKeys Journal, KeyName Name)
{
    /// <summary>
    /// The letter that identifies slot keys. It sorts after the range of events and snapshots (<see cref="PersistenceKeys.Data"/>), so a
    /// cluster that has only slots counts as having no journal data.
    /// </summary>
    public const char Letter = '~';

    public const char RetainedLetter = 'k';

    /// <summary>The letter that identifies the keys of erasure notices, which have the same layout as those of copies.</summary>
    public const char NoticeLetter = 'g';

    public ByteString Slot => Journal.Key(Letter, Name.Span);

    public ByteString Counters => PersistenceKeys.After(Slot);

    public static KeyInterval GetAll(PersistenceKeys journal) => journal.GetRange(Letter);

    /// <summary>
    /// Parses a key from the range <see cref="GetAll"/>. Returns null if it is not a slot key, for example because it is a counters key.
    /// </summary>
    public static SlotKeys? FromKey(PersistenceKeys journal, ReadOnlySpan<byte> key) =>
        KeyName.FromKey(key[journal.Ids.Length..]) is { IsValid: true, IsHashed: false } name ? new(journal, name) : null;

    /// <summary>
    /// Returns the key of a retained copy: the projection's name, the offset of the record's last event, the persistence ID and the
    /// sequence number.
    /// </summary>
    public ByteString GetRetainedKey(long lastOffset, KeyName id = default, long lastSequenceNr = 0, char letter = RetainedLetter)
    {
        byte[] rest = [.. Name.Span, .. stackalloc byte[sizeof(long)], .. id.Span];
        BinaryPrimitives.WriteInt64BigEndian(rest.AsSpan(Name.Span.Length), lastOffset);
        return Journal.Key(letter, rest, lastSequenceNr);
    }

    public ByteString GetNoticeKey(long offset, KeyName id) => GetRetainedKey(offset, id, letter: NoticeLetter);

    /// <summary>Parses a key from <see cref="GetRetainedKey"/>.</summary>
    public IndexEntry ParseRetainedKey(ByteString key)
    {
        // Journal.Ids is used only for its length, which is that of the journal's prefix and any one letter.
        var rest = key.Memory[(Journal.Ids.Length + Name.Span.Length)..];
        var id = new KeyName(rest[sizeof(long)..^sizeof(long)]);
        return new(id, PersistenceKeys.GetSequenceNr(key), BinaryPrimitives.ReadInt64BigEndian(rest.Span), Revision: 0);
    }
}
