using ActorQuorum.Remoting.Messages;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.Tests.Remoting;

/// <summary>Serializes to invalid bytes that claim to be a message from a member.</summary>
internal sealed record InvalidMessage
{
    public const string Settings = """
        akka.actor {
          serializers.junk = "ActorQuorum.Tests.Remoting.InvalidMessageSerializer, ActorQuorum.Tests"
          serialization-bindings { "ActorQuorum.Tests.Remoting.InvalidMessage, ActorQuorum.Tests" = junk }
        }

        """;
}

internal sealed class InvalidMessageSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => PeerProtocol.SerializerId;

    public override string Manifest(object o) => "HB";

    public override byte[] ToBinary(object obj) => [1, 2, 3];

    public override object FromBinary(byte[] bytes, string manifest) => throw new NotSupportedException();
}
