using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Copies the metadata that deduplicates retried writes from a call's headers into its command: an idempotency key chosen by the
/// application, and a write number (the sequence number within a client's session).
/// </summary>
internal static class WriteMetadata
{
    private const string GatewayKeyHeader = $"grpc-metadata-{WriteEnvelope.KeyHeader}";

    /// <summary>Prepends the call's idempotency key and write number, if present, to a command, using its <see cref="Headroom"/>.</summary>
    /// <exception cref="RpcException">The key or the number is invalid.</exception>
    public static ReadOnlyMemory<byte> Wrap(ReadOnlyMemory<byte> command, ServerCallContext context)
    {
        var call = ClientCall.Of(context);
        var text = call.GetHeader(WriteEnvelope.KeyHeader);
        var binary = call.GetHeader(WriteEnvelope.BinaryKeyHeader);
        if (text.Count == 0) text = call.GetHeader(GatewayKeyHeader);
        if (text.Count + binary.Count > 1) throw ErrorTable.Invalid("a call can have only one idempotency key");
        if (text.Count + binary.Count == 1)
        {
            var key = text.Count == 1 ? Encoding.UTF8.GetBytes(text.ToString()) : Decode(binary.ToString(), WriteEnvelope.BinaryKeyHeader);
            if (key.Length is 0 or > WriteEnvelope.MaxKeyBytes)
                throw ErrorTable.Invalid(
                    $"an idempotency key must have 1 to {WriteEnvelope.MaxKeyBytes} bytes, but this one has {key.Length}");
            command = WriteEnvelope.PrependKey(command, key);
        }

        var encoded = call.GetHeader(WriteEnvelope.NumberHeader);
        return encoded.Count > 0
            ? AddNumber(command, Decode(encoded.ToString(), WriteEnvelope.NumberHeader))
            : command;
    }

    /// <exception cref="RpcException">The number is invalid.</exception>
    public static ReadOnlyMemory<byte> AddNumber(ReadOnlyMemory<byte> command, ReadOnlySpan<byte> encoded) =>
        encoded.Length == WriteNumber.SizeBytes && WriteNumber.TryRead(encoded, out var number)
            ? WriteEnvelope.PrependNumber(command, number)
            : throw ErrorTable.Invalid($"{WriteEnvelope.NumberHeader} is not a valid write number");

    /// <summary>gRPC sends binary metadata in base64, and usually without the padding.</summary>
    private static byte[] Decode(string text, string name)
    {
        try
        {
            return Convert.FromBase64String(text.PadRight((text.Length + 3) & ~3, '='));
        }
        catch (FormatException)
        {
            throw ErrorTable.Invalid($"{name} is not valid base64");
        }
    }
}
