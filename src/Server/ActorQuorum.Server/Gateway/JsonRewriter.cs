using System.Buffers;
using System.Text.Json;

namespace ActorQuorum.Server.Gateway;

/// <summary>Replaces the values of some properties in a JSON gateway request with strings, before the request is parsed.</summary>
internal static class JsonRewriter
{
    /// <summary>Returns the JSON with the replacements. The input is copied only if something changes.</summary>
    /// <param name="json">The request.</param>
    /// <param name="names">The names of the properties, at any depth.</param>
    /// <param name="capacity">The initial size of the copy.</param>
    /// <param name="replace">
    /// Gets a reader that is positioned on a value. Returns the content of the new string, which is not escaped, or null to keep the value.
    /// </param>
    public static ReadOnlySpan<byte> Rewrite(ReadOnlySpan<byte> json, string[] names, int capacity, Func<Utf8JsonReader, byte[]?> replace)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = 512 });
        ArrayBufferWriter<byte>? output = null;
        var copied = 0;
        try
        {
            while (reader.Read())
            {
                if (!IsProperty(reader, names) || !reader.Read() || replace(reader) is not { } content) continue;
                output ??= new(capacity);
                output.Write(json[copied..(int)reader.TokenStartIndex]);
                output.Write("\""u8);
                output.Write(content);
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

    private static bool IsProperty(in Utf8JsonReader reader, string[] names)
    {
        foreach (var name in reader.TokenType == JsonTokenType.PropertyName ? names : [])
            if (reader.ValueTextEquals(name))
                return true;
        return false;
    }
}
