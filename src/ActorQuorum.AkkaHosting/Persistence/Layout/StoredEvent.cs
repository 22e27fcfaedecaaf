namespace ActorQuorum.AkkaHosting.Persistence.Layout;

/// <summary>A serialized event. <paramref name="Manifest"/> comes from the event adapter.</summary>
internal sealed record StoredEvent(long SequenceNr, long Timestamp, string WriterGuid, string Manifest, string[] Tags, Payload Payload)
{
    /// <summary>Whether both events have the same writer, manifests, serializer and tags. A record stores these only once.</summary>
    public bool HasSameDescription(StoredEvent other) =>
        WriterGuid == other.WriterGuid && Manifest == other.Manifest && Payload.SerializerId == other.Payload.SerializerId
        && Payload.Manifest == other.Payload.Manifest && Tags.AsSpan().SequenceEqual(other.Tags);
}
