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
        // Quotes add two bytes to a number of at least 16, so the text grows by at most an eighth.
        return JsonRewriter.Rewrite(json, s_names.Of(type), capacity: json.Length + (json.Length / 8), FindLargeInteger);
    }

    private static byte[]? FindLargeInteger(Utf8JsonReader reader) =>
        reader is { TokenType: JsonTokenType.Number, ValueSpan.Length: > MaxExactDigits } && !reader.ValueSpan.ContainsAny(".eE"u8)
            ? reader.ValueSpan.ToArray()
            : null;
}
