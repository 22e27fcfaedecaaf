using System.Security.Cryptography;

namespace ActorQuorum.Commands;

/// <summary>A persistence ID or an event tag, encoded for use as one segment of a journal's keys.</summary>
/// <remarks>
/// A text of up to 64 bytes is encoded as a length byte followed by the text, and a longer text as 0xff followed by its SHA-256 hash. The
/// encoding is therefore prefix-free, so that a range read for one name never includes another, and takes at most 65 bytes.
/// </remarks>
internal readonly struct KeyName(ReadOnlyMemory<byte> memory)
{
    public const int MaxBytes = 1 + MaxPlainBytes;

    private const int MaxPlainBytes = 64;
    private const byte HashMarker = 0xff;

    public ReadOnlyMemory<byte> Memory => memory;

    public ReadOnlySpan<byte> Span => memory.Span;

    public bool IsValid
    {
        get
        {
            if (Span.IsEmpty) return false;
            var length = Span.Length - 1;
            return IsHashed ? length == SHA256.HashSizeInBytes : length <= MaxPlainBytes && length == Span[0];
        }
    }

    /// <summary>Whether the name is the hash of a long text, in which case the text itself must be stored in the key's value.</summary>
    public bool IsHashed => Span[0] == HashMarker;

    /// <summary>The text, or null if the name is hashed.</summary>
    public string? Text => IsHashed ? null : PackedText.Decode(Span[1..]);

    public static KeyName Of(string text)
    {
        var bytes = PackedText.Encode(text);
        return new(bytes.Length <= MaxPlainBytes ? (byte[])[(byte)bytes.Length, .. bytes] : [HashMarker, .. SHA256.HashData(bytes)]);
    }

    /// <summary>Parses the name at the start of <paramref name="rest"/>, which is the unread part of a key.</summary>
    public static KeyName AtStartOf(ReadOnlyMemory<byte> rest) =>
        new(rest[..(1 + (rest.Span[0] == HashMarker ? SHA256.HashSizeInBytes : rest.Span[0]))]);

    public static KeyName FromKey(ReadOnlySpan<byte> name) => new(name.ToArray());
}
