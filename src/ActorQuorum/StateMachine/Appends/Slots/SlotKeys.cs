using System.Buffers.Binary;
using ActorQuorum.Commands;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Appends.Slots;

/// <summary>The keys that a journal has for one projection.</summary>
internal readonly record struct SlotKeys(PersistenceKeys Journal, KeyName Name)
{
    /// <summary>It follows the journal's data, so a cluster that has only slots counts as empty.</summary>
    public const char Letter = '~';

    public const char KeptLetter = 'k';

    /// <summary>The key of the <see cref="ProjectionSlot"/>.</summary>
    public ByteString Slot => Journal.Key(Letter, Name.Span);

    /// <summary>The key of the <see cref="SlotAccount"/>.</summary>
    public ByteString Account => PersistenceKeys.After(Slot);

    /// <summary>The prefix of the deleted records that the projection still needs.</summary>
    public ByteString Kept => Journal.Key(KeptLetter, Name.Span);

    public static KeyInterval GetAll(PersistenceKeys journal) => PersistenceKeys.WithPrefix(journal.Key(Letter));

    /// <summary>Returns null unless a key in <see cref="GetAll"/> is that of a slot.</summary>
    public static SlotKeys? FromKey(PersistenceKeys journal, ReadOnlySpan<byte> key) =>
        KeyName.FromKey(key[journal.Ids.Length..]) is { IsValid: true, IsHashed: false } name ? new(journal, name) : null;

    public ByteString GetKept(long lastOffset, KeyName id = default, long lastSequenceNr = 0)
    {
        byte[] rest = [.. Name.Span, .. stackalloc byte[sizeof(long)], .. id.Span];
        BinaryPrimitives.WriteInt64BigEndian(rest.AsSpan(Name.Span.Length), lastOffset);
        return Journal.Key(KeptLetter, rest, lastSequenceNr);
    }

    public IndexEntry ReadKept(ByteString key)
    {
        var rest = key.Memory[(Journal.Ids.Length + Name.Span.Length)..];
        var id = new KeyName(rest[sizeof(long)..^sizeof(long)]);
        return new(id, PersistenceKeys.GetSequenceNr(key), BinaryPrimitives.ReadInt64BigEndian(rest.Span), Revision: 0);
    }
}
