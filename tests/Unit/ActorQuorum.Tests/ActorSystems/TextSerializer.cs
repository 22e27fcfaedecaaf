using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.Tests.ActorSystems;

/// <summary>Lets actor systems exchange strings in tests. Nodes refuse Akka's own serializer for strings.</summary>
internal sealed class TextSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public const string Settings = """
        akka.actor {
          serializers.text = "ActorQuorum.Tests.ActorSystems.TextSerializer, ActorQuorum.Tests"
          serialization-bindings { "System.String" = text }
        }

        """;

    public override int Identifier => 7998;

    public override string Manifest(object o) => "t";

    public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes((string)obj);

    public override object FromBinary(byte[] bytes, string manifest) => Encoding.UTF8.GetString(bytes);
}
