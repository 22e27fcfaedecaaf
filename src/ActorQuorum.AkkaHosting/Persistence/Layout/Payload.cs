using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.AkkaHosting.Persistence.Layout;

/// <summary>An event or a snapshot, as serialized by the serializer that is bound to its type.</summary>
internal readonly record struct Payload(int SerializerId, string Manifest, byte[] Bytes)
{
    public static Payload Serialize(ExtendedActorSystem system, object value) =>
        Serialization.WithTransport(system, (system, value), static state =>
        {
            var serializer = state.system.Serialization.FindSerializerFor(state.value);
            var manifest = Serialization.ManifestFor(serializer, state.value) ?? "";
            return new Payload(serializer.Identifier, manifest, serializer.ToBinary(state.value) ?? []);
        });

    /// <exception cref="SerializationException">The serializer is unknown, or it failed.</exception>
    public object Deserialize(ExtendedActorSystem system, string kind, string persistenceId, long sequenceNr)
    {
        try
        {
            return system.Serialization.Deserialize(Bytes, SerializerId, Manifest);
        }
        catch (Exception e)
        {
            throw new SerializationException(
                $"Cannot read {kind} {sequenceNr} of '{persistenceId}' with serializer {SerializerId} and manifest '{Manifest}'. "
                + $"Check akka.actor.serializers. {e.Message}",
                e);
        }
    }
}
