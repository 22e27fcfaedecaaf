using ActorQuorum.Journals;
using Akka.Actor;
using Akka.Persistence;
using Akka.Serialization;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>An event or a snapshot as a plugin stores it. Only a <see cref="PassingSerializer"/> can create or read one.</summary>
internal abstract class StoredPayload
{
    private static readonly Type[] s_wrappers =
        [typeof(Persistent), typeof(IPersistentRepresentation), typeof(Akka.Persistence.Serialization.Snapshot)];

    private Payload _payload;

    /// <summary>Whether a plugin has asked for the bytes. One that has not has stored something else.</summary>
    public bool WasTaken { get; private set; }

    /// <summary>Returns the object that a program with these serializers reads.</summary>
    public object Deserialize(Serialization serializers) =>
        serializers.Deserialize(_payload.Bytes, _payload.SerializerId, _payload.Manifest);

    /// <summary>Whether the other payload is this one without its manifest.</summary>
    public bool EqualsWithoutManifest(StoredPayload other) =>
        other._payload is { Manifest: "", Bytes: { } bytes } && other._payload.SerializerId == _payload.SerializerId
        && bytes.AsSpan().SequenceEqual(_payload.Bytes);

    /// <summary>Names the first part that differs, or returns null.</summary>
    public string? Compare(StoredPayload other) =>
        other._payload.Bytes is null || !_payload.Bytes.AsSpan().SequenceEqual(other._payload.Bytes) ? "the payload"
        : _payload.SerializerId != other._payload.SerializerId ? "the serializer ID"
        : _payload.Manifest != other._payload.Manifest ? "the serializer's manifest"
        : null;

    /// <summary>Akka chooses a serializer by the type of an object, so each serializer id has a type of its own.</summary>
    internal sealed class Of<TDistinct> : StoredPayload;

    /// <summary>Passes the bytes and the manifest of one serializer id through unchanged.</summary>
    /// <param name="owner">The actor system.</param>
    /// <param name="id">The serializer id.</param>
    /// <param name="storedType">The type of the id's payloads.</param>
    /// <param name="replaced">The serializer whose bindings this one has taken, if any. It writes the objects of those types.</param>
    internal sealed class PassingSerializer(ExtendedActorSystem owner, int id, Type storedType, Serializer? replaced = null)
        : SerializerWithStringManifest(owner)
    {
        public override int Identifier => id;

        public override string Manifest(object o) =>
            o is StoredPayload stored ? stored._payload.Manifest : Serialization.ManifestFor(replaced!, o);

        public override byte[] ToBinary(object obj)
        {
            if (obj is not StoredPayload stored) return replaced!.ToBinary(obj);
            stored.WasTaken = true;
            return stored._payload.Bytes;
        }

        public override object FromBinary(byte[] bytes, string? manifest)
        {
            // Plugins such as Redis's and MongoDB's wrap a payload, and find the wrapper's serializer by its id.
            foreach (var wrapper in s_wrappers)
            {
                var unwrapper = system.Serialization.FindSerializerForType(wrapper);
                var isAkkas = unwrapper.GetType().Assembly == wrapper.Assembly;
                if (isAkkas && unwrapper.Identifier == id && Names(manifest, wrapper)) return unwrapper.FromBinary(bytes, wrapper);
            }

            var stored = (StoredPayload)Activator.CreateInstance(storedType)!;
            stored._payload = new(id, manifest ?? "", bytes ?? []);
            return stored;
        }

        private static bool Names(string? manifest, Type wrapper) =>
            string.IsNullOrEmpty(manifest) || manifest.StartsWith($"{wrapper.FullName},", StringComparison.Ordinal);
    }
}
