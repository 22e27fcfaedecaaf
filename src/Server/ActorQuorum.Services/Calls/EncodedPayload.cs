using System.Buffers;
using Grpc.Core;

namespace ActorQuorum.Server.Calls;

/// <summary>Passes a message that did not arrive through gRPC to a method's marshaller.</summary>
internal sealed class EncodedPayload(byte[] bytes) : DeserializationContext
{
    public override int PayloadLength => bytes.Length;

    public override byte[] PayloadAsNewBuffer() => [.. bytes];

    public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => new(bytes);
}
