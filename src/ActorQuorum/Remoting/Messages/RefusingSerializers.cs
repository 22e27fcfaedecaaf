using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// Replaces a built-in Akka serializer that members do not use, because some built-in serializers instantiate types chosen by the
/// sender. Removing the type bindings is not enough: Akka.Remote selects the serializer by the identifier in the message, before it
/// checks untrusted mode. The replacement therefore takes over the identifier.
/// </summary>
internal abstract class RefusingSerializer(ExtendedActorSystem system, int id, string name) : SerializerWithStringManifest(system)
{
    public override int Identifier => id;

    public override string Manifest(object o) => throw CreateException(o);

    public override byte[] ToBinary(object obj) => throw CreateException(obj);

    public override object FromBinary(byte[] bytes, string manifest) => throw new RefusedException(
        $"Akka's {name} serializer (number {id}) is turned off, because members do not use it");

    private RefusedException CreateException(object o) => new(
        $"a {o?.GetType().FullName} cannot be sent: Akka's {name} serializer is turned off. "
        + "Bind the type to your own serializer (akka.actor.serialization-bindings).");
}

internal sealed class RefusedException(string message) : SerializationException(message);

/// <summary>Replaces <c>json</c>, to which Akka binds every type without a serializer of its own.</summary>
internal sealed class RefusingJsonSerializer : RefusingSerializer
{
    /// <summary>Akka passes the original serializer's settings, which are not needed here.</summary>
    public RefusingJsonSerializer(ExtendedActorSystem system, Config settings)
        : base(system, 1, "json") => _ = settings;
}

/// <summary>Replaces <c>proto</c>, which instantiates any generated message from its .NET type name.</summary>
internal sealed class RefusingProtobufSerializer(ExtendedActorSystem system) : RefusingSerializer(system, 2, "proto");

internal sealed class RefusingDaemonSerializer(ExtendedActorSystem system) : RefusingSerializer(system, 3, "daemon-create");

internal sealed class RefusingBytesSerializer(ExtendedActorSystem system) : RefusingSerializer(system, 4, "bytes");

/// <summary>Replaces <c>akka-containers</c>, which carries remote actor selections.</summary>
internal sealed class RefusingContainerSerializer(ExtendedActorSystem system) : RefusingSerializer(system, 6, "akka-containers");

/// <summary>Replaces <c>akka-misc</c>, which instantiates exceptions and router settings from their .NET type names.</summary>
internal sealed class RefusingMiscSerializer(ExtendedActorSystem system) : RefusingSerializer(system, 16, "akka-misc");

internal sealed class RefusingPrimitiveSerializer : RefusingSerializer
{
    /// <summary>Akka passes the original serializer's settings, which are not needed here.</summary>
    public RefusingPrimitiveSerializer(ExtendedActorSystem system, Config settings)
        : base(system, 17, "primitive") => _ = settings;
}

/// <summary>Replaces <c>akka-system-msg</c>, which instantiates exceptions from their .NET type names.</summary>
internal sealed class RefusingSystemMessageSerializer(ExtendedActorSystem system) : RefusingSerializer(system, 22, "akka-system-msg");
