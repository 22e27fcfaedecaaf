using System.Collections;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Saves memory when <see cref="GatewayJson"/> parses a request with large values. Protobuf's JSON parser would make three UTF-16 copies of
/// each base64 value, eight times its decoded size. To avoid those copies, this class decodes large values directly, replaces them with
/// short placeholders, and puts them back after parsing.
/// </summary>
internal sealed class LargeValueExtractor
{
    public const int MinBytes = 16 << 10;

    private readonly Dictionary<ByteString, ByteString> _values = [];

    /// <summary>
    /// Returns the JSON with placeholders instead of large values. Invalid base64 is left in place, so that the parser reports it.
    /// </summary>
    public ReadOnlySpan<byte> Extract(ReadOnlySpan<byte> json) => JsonRewriter.Rewrite(json, ["value"], capacity: 256, CreatePlaceholder);

    /// <summary>Replaces the placeholders in the parsed message with the decoded values.</summary>
    public void Restore(IMessage message)
    {
        if (_values.Count == 0) return;
        foreach (var field in message.Descriptor.Fields.InDeclarationOrder())
        {
            switch (field.Accessor.GetValue(message))
            {
                case ByteString placeholder when _values.Remove(placeholder, out var value): field.Accessor.SetValue(message, value); break;
                case IMessage inner: Restore(inner); break;
                case IList items when field.FieldType == FieldType.Message:
                    foreach (IMessage item in items) Restore(item);
                    break;
            }
        }
    }

    private byte[]? CreatePlaceholder(Utf8JsonReader reader)
    {
        if (reader is not { TokenType: JsonTokenType.String, ValueSpan.Length: >= MinBytes }) return null;
        if (!reader.TryGetBytesFromBase64(out var value)) return null;
        var placeholder = ByteString.CopyFrom(Guid.NewGuid().ToByteArray());
        _values.Add(placeholder, UnsafeByteOperations.UnsafeWrap(value));
        return Encoding.ASCII.GetBytes(placeholder.ToBase64());
    }
}
