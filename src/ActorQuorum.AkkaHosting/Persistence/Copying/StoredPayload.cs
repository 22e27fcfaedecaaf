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

    /// <summary>Names the first part that differs, or returns null.</summary>
    public string? Compare(StoredPayload other) =>
        other._payload.Bytes is null || !_payload.Bytes.AsSpan().SequenceEqual(other._payload.Bytes) ? "the payload"
        : _payload.SerializerId != other._payload.SerializerId ? "the serializer id"
        : _payload.Manifest != other._payload.Manifest ? "the serializer's manifest"
        : null;

    /// <summary>Akka chooses a serializer by the type of an object, so each serializer id has a type of its own.</summary>
    internal sealed class Of<TDistinct> : StoredPayload;

    /// <summary>Passes the bytes and the manifest of one serializer id through unchanged.</summary>
    internal sealed class PassingSerializer(ExtendedActorSystem owner, int id, Type type) : SerializerWithStringManifest(owner)
    {
        public override int Identifier => id;

        public override string Manifest(object o) => ((StoredPayload)o)._payload.Manifest;

        public override byte[] ToBinary(object obj)
        {
            var stored = (StoredPayload)obj;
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

            var stored = (StoredPayload)Activator.CreateInstance(type)!;
            stored._payload = new(id, manifest ?? "", bytes ?? []);
            return stored;
        }

        private static bool Names(string? manifest, Type wrapper) =>
            string.IsNullOrEmpty(manifest) || manifest.StartsWith($"{wrapper.FullName},", StringComparison.Ordinal);
    }
}
