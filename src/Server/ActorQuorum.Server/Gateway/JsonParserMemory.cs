using System.Buffers;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Estimates the working memory that protobuf's JSON parser needs for a request, excluding the resulting message, so that
/// <see cref="GatewayJson"/> can reserve it before parsing.
/// </summary>
internal static class JsonParserMemory
{
    /// <summary>The parser reads the whole text as UTF-16.</summary>
    private const int BytesPerCharacter = 2;

    /// <summary>The parser holds the current token three times: in a string builder, as a string, and decoded.</summary>
    private const int BytesPerTokenCharacter = 6;

    /// <summary>
    /// The parser tracks open arrays and objects on a stack that grows by doubling, and an unknown field can nest them without limit.
    /// </summary>
    private const int BytesPerLevel = 12;

    private static readonly SearchValues<byte> s_separators = SearchValues.Create("\"[]{},: \t\r\n"u8);

    public static long Estimate(ReadOnlySpan<byte> json)
    {
        var depth = 0L;
        var maxDepth = 0L;
        var longestToken = 0L;
        for (var rest = json; !rest.IsEmpty;)
        {
            var length = rest[0] == '"' ? MeasureString(rest) : MeasureOther(rest);
            if (rest[0] is (byte)'[' or (byte)'{') depth++;
            if (rest[0] is (byte)']' or (byte)'}') depth--;
            maxDepth = Math.Max(maxDepth, depth);
            longestToken = Math.Max(longestToken, length);
            rest = rest[length..];
        }

        return ((long)json.Length * BytesPerCharacter) + (longestToken * BytesPerTokenCharacter) + (maxDepth * BytesPerLevel);
    }

    private static int MeasureString(ReadOnlySpan<byte> text)
    {
        var length = 1;
        while (length < text.Length && text[length] != '"') length += text[length] == '\\' ? 2 : 1;
        return Math.Min(length + 1, text.Length);
    }

    /// <summary>Measures a number or a literal. Any other character is a token of its own.</summary>
    private static int MeasureOther(ReadOnlySpan<byte> text)
    {
        var length = text.IndexOfAny(s_separators);
        return length < 0 ? text.Length : Math.Max(1, length);
    }
}
