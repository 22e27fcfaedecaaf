using ActorQuorum.Remoting.Messages;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.Tests.Remoting;

/// <summary>A message between actor systems that counts as a message from a peer.</summary>
internal sealed record TestPeerMessage(byte[] Bytes) : IFromWire
{
    public const string Settings = """
        akka.actor {
          serializers.parcel = "ActorQuorum.Tests.Remoting.TestPeerMessageSerializer, ActorQuorum.Tests"
          serialization-bindings { "ActorQuorum.Tests.Remoting.TestPeerMessage, ActorQuorum.Tests" = parcel }
        }

        """;

    public int SizeBytes => Bytes.Length;
}

internal sealed class TestPeerMessageSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => 7999;

    public override string Manifest(object o) => "p";

    public override byte[] ToBinary(object obj) => ((TestPeerMessage)obj).Bytes;

    public override object FromBinary(byte[] bytes, string manifest) => new TestPeerMessage(bytes);
}
