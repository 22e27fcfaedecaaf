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
    public static ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> json, MessageDescriptor type) =>
        JsonRewriter.Rewrite(json, s_names.Of(type), capacity: json.Length + 16, ToStandard);

    private static byte[]? ToStandard(Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.String) return null;
        var text = reader.ValueSpan;
        if (reader.ValueIsEscaped && new byte[text.Length] is var plain) text = plain.AsSpan(0, reader.CopyString(plain));

        // Pad to a multiple of four. Skip values that are already standard or cannot be base64.
        var padding = text.Contains((byte)'=') ? 0 : -text.Length & 3;
        if ((padding == 0 && !text.ContainsAny("-_"u8)) || text.ContainsAnyExceptInRange((byte)'+', (byte)'z')) return null;
        if (text.Contains((byte)'\\')) return null;

        byte[] standard = [.. text, .. "==="u8[..padding]];
        standard.AsSpan().Replace((byte)'-', (byte)'+');
        standard.AsSpan().Replace((byte)'_', (byte)'/');
        return standard;
    }
}
