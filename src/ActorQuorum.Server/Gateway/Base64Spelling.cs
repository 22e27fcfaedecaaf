using System.Buffers;
using System.Text.Json;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Server.Gateway;

/// <summary>Protobuf's JSON allows base64 in the URL alphabet and without padding, but its parser for .NET does not.</summary>
internal static class Base64Spelling
{
    private static readonly FieldNames s_names = new(FieldType.Bytes);

    /// <summary>Returns the text with standard base64 in all fields of bytes. It is copied only if it changes.</summary>
    public static ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> json, MessageDescriptor type)
    {
        var names = s_names.Of(type);
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = 512 });
        var (output, copied) = ((ArrayBufferWriter<byte>?)null, 0);
        try
        {
            while (reader.Read())
            {
                if (!FieldNames.IsProperty(reader, names) || !reader.Read() || reader.TokenType != JsonTokenType.String) continue;
                var text = reader.ValueSpan;
                if (reader.ValueIsEscaped && new byte[text.Length] is var plain) text = plain.AsSpan(0, reader.CopyString(plain));
                var padding = text.Contains((byte)'=') ? 0 : -text.Length & 3;
                if ((padding == 0 && !text.ContainsAny("-_"u8)) || text.ContainsAnyExceptInRange((byte)'+', (byte)'z')) continue;
                if (text.Contains((byte)'\\')) continue;

                (output ??= new(json.Length + 16)).Write(json[copied..((int)reader.TokenStartIndex + 1)]);
                var standard = output.GetSpan(text.Length + padding)[..(text.Length + padding)];
                text.Replace(standard, (byte)'-', (byte)'+');
                standard.Replace((byte)'_', (byte)'/');
                standard[text.Length..].Fill((byte)'=');
                output.Advance(standard.Length);
                copied = (int)reader.BytesConsumed - 1;
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The parser finds the same fault.
        }

        if (output is null) return json;
        output.Write(json[copied..]);
        return output.WrittenSpan;
    }
}
