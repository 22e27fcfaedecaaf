using ActorQuorum.Commands;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>
/// A read or write that <see cref="QuorumStore"/> or <see cref="QuorumLeases"/> passes to an <see cref="IStoreGateway"/>. Its message is
/// encoded once. A remote client sends that message with the gRPC method for its kind, and an embedded node gets it as a command.
/// </summary>
internal readonly record struct StoreRequest
{
    public StoreRequest(CommandKind kind, IMessage message)
    {
        var encoded = new byte[Command.PrefixBytes + message.CalculateSize()].AsMemory(Command.PrefixBytes);
        message.WriteTo(encoded.Span);
        Kind = kind;
        Message = encoded;
    }

    public StoreRequest(CommandKind kind, ReadOnlySpan<byte> message)
    {
        Kind = kind;
        Message = Headroom.Copy(message, Command.PrefixBytes).AsMemory(Command.PrefixBytes);
    }

    public CommandKind Kind { get; }

    /// <summary>The encoded message, with <see cref="Headroom"/> in front so that <see cref="ToCommand"/> rarely copies it.</summary>
    public ReadOnlyMemory<byte> Message { get; }

    /// <summary>The caller whose permissions an embedded node checks. A remote client is identified by its login instead.</summary>
    public Caller Caller { get; init; }

    public byte[]? IdempotencyKey { get; init; }

    /// <summary>Returns the request in the encoding of the Raft log.</summary>
    public ReadOnlyMemory<byte> ToCommand()
    {
        var command = Command.Prepend(Message, Kind, Caller);
        return IdempotencyKey is null ? command : WriteEnvelope.AddKey(command.Span, IdempotencyKey);
    }
}
