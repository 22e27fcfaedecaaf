namespace ActorQuorum.Journals;

/// <summary>A serialized event. <paramref name="Manifest"/> comes from the event adapter.</summary>
internal sealed record StoredEvent(long SequenceNr, long Timestamp, string WriterGuid, string Manifest, string[] Tags, Payload Payload)
{
    /// <summary>If set, this stands for all events of a record that cannot be decoded.</summary>
    public InvalidDataException? Damage { get; private init; }

    /// <summary>The mark of the writer: the 32-bit FNV-1a hash of its guid's UTF-16 units. It is zero only for a damaged event.</summary>
    public int Writer
    {
        get
        {
            var hash = 0x811c_9dc5u;
            foreach (var unit in WriterGuid) hash = (hash ^ unit) * 0x0100_0193u;
            return Damage is null ? (int)Math.Max(hash, 1) : 0;
        }
    }

    public static StoredEvent Damaged(long lastSequenceNr, InvalidDataException damage) =>
        new(lastSequenceNr, 0, "", "", [], new(0, "", [])) { Damage = damage };

    /// <summary>Whether both events have the same writer, manifests, serializer and tags. A record stores these only once.</summary>
    public bool HasSameDescription(StoredEvent other) =>
        WriterGuid == other.WriterGuid && Manifest == other.Manifest && Payload.SerializerId == other.Payload.SerializerId
        && Payload.Manifest == other.Payload.Manifest && Tags.AsSpan().SequenceEqual(other.Tags);
}

/// <summary>A serialized event or snapshot.</summary>
internal readonly record struct Payload(int SerializerId, string Manifest, byte[] Bytes);
