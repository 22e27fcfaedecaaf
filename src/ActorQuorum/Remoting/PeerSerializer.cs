using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Lanes;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// The Akka.Remote serializer for peer messages. For an invalid message, it returns <see cref="IgnoredMessage"/> instead of
/// throwing, because Akka would log every exception with a stack trace.
/// </summary>
internal sealed class PeerSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => PeerProtocol.SerializerId;

    // Resolved lazily, because Akka creates serializers before extensions are available.
    private PeerMessageReceiver Inbound => field ??= PeerMessageReceiver.Get(system);

    public override string Manifest(object o) => MessageEncoding.GetManifest(((PeerEnvelope)o).Message);

    public override byte[] ToBinary(object obj)
    {
        var bytes = OutboundLane.Serialize((PeerEnvelope)obj);
        MemoryBudget.RecordMessage(bytes.Length);
        return bytes;
    }

    public override object FromBinary(byte[] bytes, string manifest) => Inbound.Receive(manifest, bytes);
}
