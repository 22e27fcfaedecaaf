namespace ActorQuorum.Journals;

/// <summary>
/// A serialized Akka.Persistence event with its metadata, as the journal stores it. <paramref name="Manifest"/> is the event adapter's
/// manifest, while the payload has the serializer's.
/// </summary>
internal sealed record StoredEvent(long SequenceNr, long Timestamp, string WriterGuid, string Manifest, string[] Tags, Payload Payload)
{
    /// <summary>If set, this instance is a placeholder for all events of a record that cannot be decoded.</summary>
    public InvalidDataException? Corruption { get; private init; }

    /// <summary>
    /// The fingerprint of the actor incarnation that wrote the event: the 32-bit FNV-1a hash of the UTF-16 code units of its writer GUID.
    /// It is zero only for a corrupt event.
    /// </summary>
    public int WriterHash
    {
        get
        {
            var hash = 0x811c_9dc5u;
            foreach (var unit in WriterGuid) hash = (hash ^ unit) * 0x0100_0193u;
            return Corruption is null ? (int)Math.Max(hash, 1) : 0;
        }
    }

    public static StoredEvent CreateCorrupt(long lastSequenceNr, InvalidDataException corruption) =>
        new(lastSequenceNr, 0, "", "", [], new(0, "", [])) { Corruption = corruption };

    /// <summary>Whether both events have the same writer, manifests, serializer and tags. A record stores these only once.</summary>
    public bool HasSameMetadata(StoredEvent other) =>
        WriterGuid == other.WriterGuid && Manifest == other.Manifest && Payload.SerializerId == other.Payload.SerializerId
        && Payload.Manifest == other.Payload.Manifest && Tags.AsSpan().SequenceEqual(other.Tags);
}

/// <summary>A serialized event or snapshot.</summary>
internal readonly record struct Payload(int SerializerId, string Manifest, byte[] Bytes);
