using ActorQuorum.Platform;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// The Akka.Remote serializer for peer messages. For an invalid message, it returns <see cref="RefusedMessage"/> instead of
/// throwing, because Akka would log every exception with a stack trace.
/// </summary>
internal sealed class PeerSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public const int Id = 7101;

    private InboundPeers? _inbound;

    public override int Identifier => Id;

    public override string Manifest(object o) => MessageEncoding.GetManifest(((PeerEnvelope)o).Message);

    public override byte[] ToBinary(object obj)
    {
        var envelope = (PeerEnvelope)obj;
        var bytes = MessageEncoding.Encode(envelope.Header.Span, envelope.Message);
        envelope.Traffic?.RecordSent(bytes.Length);
        MemoryBudget.RecordMessage(bytes.Length);
        return bytes;
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        // Resolved lazily, because Akka creates serializers before extensions are available.
        _inbound ??= InboundPeers.Get(system);
        MemoryBudget.RecordMessage(bytes.Length);
        return _inbound.Receive(manifest, bytes);
    }
}
