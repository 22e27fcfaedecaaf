using System.Text;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Converts protobuf messages to and from JSON for the <see cref="JsonGateway"/>, in etcd's format: field names as in the schema, 64-bit
/// numbers as strings, and default values omitted.
/// </summary>
internal static class GatewayJson
{
    private static readonly JsonParser s_parser = new(JsonParser.Settings.Default);
    private static readonly JsonParser s_lenientParser = new(JsonParser.Settings.Default.WithIgnoreUnknownFields(true));
    private static readonly JsonFormatter s_formatter = new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));
    private static readonly UTF8Encoding s_utf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>Parses a message. Empty input is treated as an empty message.</summary>
    /// <exception cref="RpcException">The text is not a message of this type, or the memory budget cannot cover parsing it.</exception>
    public static IMessage Read(ReadOnlySpan<byte> json, MessageDescriptor type, MemoryBudget budget)
    {
        json = Base64Normalizer.Normalize(json, type);
        var values = json.Length > LargeValueExtractor.MinBytes ? new LargeValueExtractor() : null;
        if (values is not null) json = values.Extract(json);
        json = LargeIntegerQuoter.Quote(json, type);
        using var memory = RequestMemory.ReserveWork(JsonParserMemory.Estimate(json), budget);
        var text = json.Trim(" \t\r\n"u8).IsEmpty ? "{}" : Encoding.UTF8.GetString(json);
        try
        {
            var message = Parse(text, type);
            values?.Restore(message);
            return message;
        }
        catch (Exception e) when (e is IOException or FormatException or OverflowException)
        {
            throw new Status(StatusCode.InvalidArgument, e.Message).ToException();
        }
    }

    /// <summary>
    /// Parses strictly, and falls back to the lenient parser if a newer client has sent an unknown field. The lenient parser is not
    /// the default, because it also ignores misspelled enum values.
    /// </summary>
    private static IMessage Parse(string json, MessageDescriptor type)
    {
        try
        {
            return s_parser.Parse(json, type);
        }
        catch (InvalidProtocolBufferException e) when (e.Message.StartsWith("Unknown field", StringComparison.Ordinal))
        {
            return s_lenientParser.Parse(json, type);
        }
    }

    public static void Write(IMessage message, Stream destination)
    {
        using var writer = new StreamWriter(destination, s_utf8, leaveOpen: true);
        s_formatter.Format(message, writer);
    }
}
