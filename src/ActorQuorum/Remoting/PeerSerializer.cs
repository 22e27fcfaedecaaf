using ActorQuorum.Platform;
using ActorQuorum.Remoting.Sockets;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// The Akka.Remote serializer for peer messages. For an invalid message, it returns <see cref="RefusedMessage"/> instead of
/// throwing, because Akka would log every exception with a stack trace.
/// </summary>
internal sealed class PeerSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => PeerProtocol.SerializerId;

    // Resolved lazily, because Akka creates serializers before extensions are available.
    private InboundPeers Inbound => field ??= InboundPeers.Get(system);

    private MessageTickets Tickets => field ??= MessageTickets.Get(system);

    public override string Manifest(object o) => MessageEncoding.GetManifest(((PeerEnvelope)o).Message);

    public override byte[] ToBinary(object obj)
    {
        var envelope = (PeerEnvelope)obj;
        var message = MessageEncoding.Measure(envelope.Header, envelope.Message);
        envelope.Traffic?.RecordSent(message.SizeBytes);
        MemoryBudget.RecordMessage(message.SizeBytes);
        return Tickets.Serialize(message);
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        MemoryBudget.RecordMessage(bytes.Length);
        return Inbound.Receive(manifest, Tickets.Redeem(bytes));
    }
}
