using System.Security.Cryptography;

namespace ActorQuorum.Commands;

/// <summary>A persistence id or a tag as part of a key. No name is a prefix of another, and none is longer than 65 bytes.</summary>
internal readonly struct KeyName
{
    public const int MaxBytes = 1 + MaxPlainBytes;

    private const int MaxPlainBytes = 64;
    private const byte HashMarker = 0xff;

    private readonly ReadOnlyMemory<byte> _bytes;

    public KeyName(ReadOnlyMemory<byte> bytes) => _bytes = bytes;

    public ReadOnlyMemory<byte> Memory => _bytes;

    public ReadOnlySpan<byte> Span => _bytes.Span;

    public bool IsValid
    {
        get
        {
            if (Span.IsEmpty) return false;
            var length = Span.Length - 1;
            return IsHashed ? length == SHA256.HashSizeInBytes : length <= MaxPlainBytes && length == Span[0];
        }
    }

    /// <summary>Whether the name is the hash of a long text. The value must then hold the text.</summary>
    public bool IsHashed => Span[0] == HashMarker;

    /// <summary>The text, or null if the name is hashed.</summary>
    public string? Text => IsHashed ? null : PackedText.Decode(Span[1..]);

    public static KeyName Of(string text)
    {
        var bytes = PackedText.Encode(text);
        return new(bytes.Length <= MaxPlainBytes ? (byte[])[(byte)bytes.Length, .. bytes] : [HashMarker, .. SHA256.HashData(bytes)]);
    }

    /// <summary>Returns the name with which the rest of a key begins.</summary>
    public static KeyName AtStartOf(ReadOnlyMemory<byte> rest) =>
        new(rest[..(1 + (rest.Span[0] == HashMarker ? SHA256.HashSizeInBytes : rest.Span[0]))]);

    public static KeyName FromKey(ReadOnlySpan<byte> name) => new(name.ToArray());
}
