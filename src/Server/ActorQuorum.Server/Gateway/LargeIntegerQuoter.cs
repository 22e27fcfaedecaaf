using System.Buffers;
using System.Text.Json;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Puts quotes around large 64-bit integers in a JSON gateway request before it is parsed. Protobuf's parser reads a JSON number as a
/// double, which would round a lease or member ID, but it reads a quoted number exactly.
/// </summary>
internal static class LargeIntegerQuoter
{
    private const int MaxExactDigits = 15;

    private static readonly FieldNames s_names = new(FieldType.Int64, FieldType.UInt64);

    /// <summary>
    /// Returns the JSON with quotes around integers of more than 15 characters in 64-bit fields. The input is copied only if something
    /// changes.
    /// </summary>
    public static ReadOnlySpan<byte> Quote(ReadOnlySpan<byte> json, MessageDescriptor type)
    {
        var names = s_names.Of(type);
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = 512 });
        ArrayBufferWriter<byte>? output = null;
        var copied = 0;
        try
        {
            while (reader.Read())
            {
                if (!FieldNames.IsProperty(reader, names) || !reader.Read() || reader.TokenType != JsonTokenType.Number) continue;
                if (reader.ValueSpan.Length <= MaxExactDigits || reader.ValueSpan.ContainsAny(".eE"u8)) continue;

                // Quotes add two bytes to a number of at least 16, so the text grows by at most an eighth.
                output ??= new(json.Length + (json.Length / 8));
                output.Write(json[copied..(int)reader.TokenStartIndex]);
                output.Write("\""u8);
                output.Write(reader.ValueSpan);
                output.Write("\""u8);
                copied = (int)reader.BytesConsumed;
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
