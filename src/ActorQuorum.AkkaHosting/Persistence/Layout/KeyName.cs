using System.Security.Cryptography;

namespace ActorQuorum.AkkaHosting.Persistence.Layout;

/// <summary>A persistence id or a tag as part of a key. No name is a prefix of another, and none is longer than 65 bytes.</summary>
internal readonly struct KeyName
{
    public const int MaxBytes = 1 + MaxPlainBytes;

    private const int MaxPlainBytes = 64;
    private const byte HashMarker = 0xff;

    private readonly byte[] _bytes;

    private KeyName(byte[] bytes) => _bytes = bytes;

    public ReadOnlySpan<byte> Span => _bytes;

    /// <summary>Whether the name is the hash of a long text. The value must then hold the text.</summary>
    public bool IsHashed => _bytes[0] == HashMarker;

    /// <summary>The text, or null if the name is hashed.</summary>
    public string? Text => IsHashed ? null : StoredText.Decode(Span[1..]);

    public static KeyName Of(string text)
    {
        var bytes = StoredText.Encode(text);
        return new(bytes.Length <= MaxPlainBytes ? [(byte)bytes.Length, .. bytes] : [HashMarker, .. SHA256.HashData(bytes)]);
    }

    public static KeyName FromKey(ReadOnlySpan<byte> name) => new(name.ToArray());
}
