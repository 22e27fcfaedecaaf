using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>
/// The stored value of an Akka.Persistence snapshot. A small snapshot is stored inline. A large one is uploaded in chunks first, and
/// writing the manifest then makes it visible.
/// </summary>
/// <param name="Timestamp">The time in the snapshot's metadata.</param>
/// <param name="Payload">The serialized snapshot. Its bytes are empty if it is stored in chunks.</param>
/// <param name="Upload">The ID in the keys of the chunks, or null for an inline snapshot.</param>
/// <param name="ChunkedBytes">The total size of the chunks.</param>
internal sealed record SnapshotManifest(DateTime Timestamp, Payload Payload, Guid? Upload = null, int ChunkedBytes = 0)
{
    /// <summary>
    /// The last stored event that the snapshot includes, which a recovery compares with the journal. Null unless the snapshot was saved by
    /// an actor that uses an ActorQuorum journal.
    /// </summary>
    public EventFingerprint? LastEvent { get; init; }

    /// <summary>The key prefix of the journal that contains <see cref="LastEvent"/>.</summary>
    public string Journal { get; init; } = "";

    /// <summary>The persistence ID, if the key contains only its hash and <see cref="LastEvent"/> is set. Otherwise empty.</summary>
    public string LongId { get; init; } = "";

    public static SnapshotManifest Decode(KeyValue entry)
    {
        var reader = new PackedReader(entry);
        var timestamp = new DateTime(reader.Number(), (DateTimeKind)reader.Number());
        var payload = new Payload((int)reader.Number(), reader.Text(), reader.Bytes().ToArray());
        var manifest = new SnapshotManifest(timestamp, payload);
        var bytes = reader.Number();
        if (bytes > 0) manifest = manifest with { Upload = reader.Id(), ChunkedBytes = checked((int)bytes) };
        if (reader.IsAtEnd) return manifest;
        manifest = manifest with
        {
            LastEvent = new(reader.Number(), reader.Fingerprint()), Journal = reader.Text(), LongId = reader.Text(),
        };
        return PersistenceKeys.IsName(manifest.Journal) ? manifest : throw reader.Corrupt();
    }

    public ByteString Encode()
    {
        var writer = new PackedWriter().Number(Timestamp.Ticks).Number((int)Timestamp.Kind)
            .Number((uint)Payload.SerializerId).Text(Payload.Manifest).Bytes(Payload.Bytes).Number(ChunkedBytes);
        if (Upload is { } upload) writer.Bytes(upload.ToByteArray(bigEndian: true));
        if (LastEvent is { } lastEvent) writer.Number(lastEvent.SequenceNr).Fingerprint(lastEvent.WriterHash).Text(Journal).Text(LongId);
        return writer.ToValue();
    }
}
