using System.Runtime.Serialization;
using ActorQuorum.Journals;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// Serializes and deserializes events and snapshots for the persistence plugins, using the Akka serializer that is bound to each type.
/// </summary>
internal static class Payloads
{
    public static Payload Serialize(ExtendedActorSystem system, object value) =>
        Serialization.WithTransport(system, (system, value), static state =>
        {
            var serializer = state.system.Serialization.FindSerializerFor(state.value);
            var manifest = Serialization.ManifestFor(serializer, state.value) ?? "";
            return new Payload(serializer.Identifier, manifest, serializer.ToBinary(state.value) ?? []);
        });

    public static object Deserialize(this StoredEvent stored, ExtendedActorSystem system, string persistenceId) =>
        stored.Corruption is { } corruption
            ? throw corruption
            : stored.Payload.Deserialize(system, "event", persistenceId, stored.SequenceNr);

    /// <exception cref="SerializationException">The serializer is unknown, or it failed.</exception>
    public static object Deserialize(this Payload payload, ExtendedActorSystem system, string kind, string persistenceId, long sequenceNr)
    {
        var (serializerId, manifest, bytes) = payload;
        try
        {
            return system.Serialization.Deserialize(bytes, serializerId, manifest);
        }
        catch (Exception e)
        {
            throw new SerializationException(
                $"Cannot read {kind} {sequenceNr} of '{persistenceId}' with serializer {serializerId} and manifest '{manifest}'. "
                + $"Check akka.actor.serializers. {e.Message}",
                e);
        }
    }
}
