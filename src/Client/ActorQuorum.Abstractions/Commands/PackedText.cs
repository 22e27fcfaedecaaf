using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace ActorQuorum.Commands;

/// <summary>
/// Encodes any .NET string without loss, such as a persistence ID in a <see cref="KeyName"/>. A string is encoded as UTF-8, unless it
/// contains a lone surrogate, which UTF-8 cannot represent. It is then encoded as 0xff followed by big-endian UTF-16.
/// </summary>
internal static class PackedText
{
    /// <summary>This byte never occurs in UTF-8.</summary>
    private const byte Utf16Marker = 0xff;

    public static byte[] Encode(string text)
    {
        var utf8 = new byte[Encoding.UTF8.GetByteCount(text)];
        if (Utf8.FromUtf16(text, utf8, out _, out _, replaceInvalidSequences: false) == OperationStatus.Done) return utf8;
        var bytes = new byte[1 + (text.Length * sizeof(char))];
        bytes[0] = Utf16Marker;
        for (var i = 0; i < text.Length; i++) BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(1 + (i * sizeof(char))), text[i]);
        return bytes;
    }

    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not [Utf16Marker, .. var units]) return Encoding.UTF8.GetString(bytes);
        var text = new char[units.Length / sizeof(char)];
        for (var i = 0; i < text.Length; i++) text[i] = (char)BinaryPrimitives.ReadUInt16BigEndian(units[(i * sizeof(char))..]);
        return new(text);
    }
}
