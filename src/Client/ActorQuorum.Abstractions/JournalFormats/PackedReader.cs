using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// Reads the journal's compact binary format, which <see cref="PackedWriter"/> writes. Every method throws
/// <see cref="InvalidDataException"/> if the value is malformed. The key is used only in error messages.
/// </summary>
internal ref struct PackedReader
{
    private readonly ReadOnlySpan<byte> _key;
    private ReadOnlyMemory<byte> _memory;
    private ReadOnlySpan<byte> _rest;

    public PackedReader(KeyValue entry)
        : this(entry.Key.Span, entry.Value.Span)
    {
    }

    public PackedReader(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte expectedFormat = PackedWriter.Format)
    {
        _key = key;
        _rest = value;
        var format = Take(1)[0];
        if (format != expectedFormat) throw Invalid($"has the unknown format {format}: upgrade ActorQuorum");
    }

    public delegate T? Parser<T>(ref PackedReader reader);

    public readonly bool IsAtEnd => _rest.IsEmpty;

    public readonly ReadOnlySpan<byte> Rest => _rest;

    /// <summary>Creates a reader that also supports <see cref="Memory()"/> and <see cref="Name"/>, which slice the value.</summary>
    public static PackedReader FromMemory(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, byte expectedFormat) =>
        new(key, value.Span, expectedFormat) { _memory = value };

    /// <summary>Parses a command's request. Returns null if the request is malformed, or has bytes that the parser leaves unread.</summary>
    public static T? TryParse<T>(ReadOnlyMemory<byte> request, Parser<T> parse)
        where T : class
    {
        try
        {
            var reader = FromMemory(key: default, request, PackedWriter.Format);
            var parsed = parse(ref reader);
            return reader.IsAtEnd ? parsed : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public long Number()
    {
        var length = 0;
        if (!Varint.TryRead(_rest, ref length, out var number)) throw Corrupt();
        _rest = _rest[length..];
        return (long)number;
    }

    /// <summary>Reads the length of a list whose items take at least one byte each.</summary>
    public int Count()
    {
        var count = Number();
        return count >= 0 && count <= _rest.Length ? (int)count : throw Corrupt();
    }

    public long FixedNumber() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)));

    /// <summary>Reads the four-byte hash that identifies the writer of an event.</summary>
    public int Fingerprint() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    public ReadOnlySpan<byte> Bytes() => Take(Count());

    /// <summary>Reads length-prefixed bytes without copying them. The reader must come from <see cref="FromMemory"/>.</summary>
    public ReadOnlyMemory<byte> Memory() => Memory(Count());

    public ReadOnlyMemory<byte> Memory(int length)
    {
        Take(length);
        return _memory.Slice(_memory.Length - _rest.Length - length, length);
    }

    /// <summary>Reads a persistence ID or tag in the form that it has in keys.</summary>
    public KeyName Name() => new KeyName(Memory()) is { IsValid: true } name ? name : throw Corrupt();

    public string Text() => PackedText.Decode(Bytes());

    /// <summary>Reads a journal's key prefix.</summary>
    public PersistenceKeys Keys()
    {
        var prefix = Text();
        return PersistenceKeys.IsName(prefix) ? new(prefix) : throw Corrupt();
    }

    public Guid Id() => Bytes() is { Length: 16 } bytes ? new(bytes, bigEndian: true) : throw Corrupt();

    public readonly InvalidDataException Corrupt() => Invalid("is damaged: restore it from a backup");

    private ReadOnlySpan<byte> Take(int count)
    {
        if (count > _rest.Length) throw Corrupt();
        var taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }

    private readonly InvalidDataException Invalid(string problem) =>
        new($"The value of the key {Convert.ToHexStringLower(_key)} (hexadecimal) {problem}.");
}
