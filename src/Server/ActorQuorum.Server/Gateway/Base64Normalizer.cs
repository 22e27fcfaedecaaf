using System.Buffers;
using System.Text.Json;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Rewrites URL-safe and unpadded base64 in a JSON gateway request as standard base64, before <see cref="GatewayJson"/> parses it.
/// Protobuf's JSON mapping allows both variants, but the .NET parser rejects them.
/// </summary>
internal static class Base64Normalizer
{
    private static readonly FieldNames s_names = new(FieldType.Bytes);

    /// <summary>Returns the JSON with standard base64 in every <c>bytes</c> field. The input is copied only if something changes.</summary>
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
                // Pad to a multiple of four. Skip values that are already standard or cannot be base64.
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
            // The JSON is malformed, which the protobuf parser will report.
        }

        if (output is null) return json;
        output.Write(json[copied..]);
        return output.WrittenSpan;
    }
}
