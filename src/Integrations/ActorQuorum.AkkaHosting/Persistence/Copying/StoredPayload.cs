using ActorQuorum.Journals;
using Akka.Actor;
using Akka.Persistence;
using Akka.Serialization;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// The serialized form of an event or a snapshot (bytes, serializer ID and manifest), which <see cref="JournalCopy"/> moves between plugins
/// in place of the deserialized object. Only a <see cref="PassThroughSerializer"/> can create or read one.
/// </summary>
internal abstract class StoredPayload
{
    private static readonly Type[] s_wrappers =
        [typeof(Persistent), typeof(IPersistentRepresentation), typeof(Akka.Persistence.Serialization.Snapshot)];

    private Payload _payload;

    /// <summary>
    /// Whether a plugin has requested the bytes. If it has not after a write, it bypassed Akka's serializers and stored the wrong data.
    /// </summary>
    public bool WereBytesRead { get; private set; }

    /// <summary>Returns the object that an application with these serializers would read.</summary>
    public object Deserialize(Serialization serializers) =>
        serializers.Deserialize(_payload.Bytes, _payload.SerializerId, _payload.Manifest);

    /// <summary>Whether the other payload is this one without its manifest.</summary>
    public bool EqualsWithoutManifest(StoredPayload other) =>
        other._payload is { Manifest: "", Bytes: { } bytes } && other._payload.SerializerId == _payload.SerializerId
        && bytes.AsSpan().SequenceEqual(_payload.Bytes);

    /// <summary>Describes the first part that differs, or returns null if the payloads are equal.</summary>
    public string? Compare(StoredPayload other) =>
        other._payload.Bytes is null || !_payload.Bytes.AsSpan().SequenceEqual(other._payload.Bytes) ? "the payload"
        : _payload.SerializerId != other._payload.SerializerId ? "the serializer ID"
        : _payload.Manifest != other._payload.Manifest ? "the serializer's manifest"
        : null;

    /// <summary>
    /// Akka selects a serializer by the object's type, so each serializer ID needs its own subclass. <see cref="RawPayloadSystem"/> creates
    /// them by nesting this generic type.
    /// </summary>
    internal sealed class Of<TDistinct> : StoredPayload;

    /// <summary>A serializer that passes the bytes and the manifest of one serializer ID through unchanged.</summary>
    /// <param name="owner">The actor system.</param>
    /// <param name="id">The serializer id.</param>
    /// <param name="storedType">The <see cref="StoredPayload"/> subclass for this serializer ID.</param>
    /// <param name="replaced">
    /// The real serializer whose type bindings this one has taken over, if any. It still serializes ordinary objects.
    /// </param>
    internal sealed class PassThroughSerializer(ExtendedActorSystem owner, int id, Type storedType, Serializer? replaced = null)
        : SerializerWithStringManifest(owner)
    {
        public override int Identifier => id;

        public override string Manifest(object o) =>
            o is StoredPayload stored ? stored._payload.Manifest : Serialization.ManifestFor(replaced!, o);

        public override byte[] ToBinary(object obj)
        {
            if (obj is not StoredPayload stored) return replaced!.ToBinary(obj);
            stored.WereBytesRead = true;
            return stored._payload.Bytes;
        }

        public override object FromBinary(byte[] bytes, string? manifest)
        {
            // Plugins such as those for Redis and MongoDB store the payload inside one of Akka's wrappers. Deserialize the wrapper with its
            // real serializer.
            foreach (var wrapper in s_wrappers)
            {
                var unwrapper = system.Serialization.FindSerializerForType(wrapper);
                var isAkkas = unwrapper.GetType().Assembly == wrapper.Assembly;
                if (isAkkas && unwrapper.Identifier == id && MatchesManifest(manifest, wrapper))
                    return unwrapper.FromBinary(bytes, wrapper);
            }

            var stored = (StoredPayload)Activator.CreateInstance(storedType)!;
            stored._payload = new(id, manifest ?? "", bytes ?? []);
            return stored;
        }

        private static bool MatchesManifest(string? manifest, Type wrapper) =>
            string.IsNullOrEmpty(manifest) || manifest.StartsWith($"{wrapper.FullName},", StringComparison.Ordinal);
    }
}
