using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Appends;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>The value that makes a snapshot visible. It contains a small snapshot, and points to the chunks of a large one.</summary>
/// <param name="Timestamp">The time in the snapshot's metadata.</param>
/// <param name="Payload">The snapshot. Its bytes are empty if it has chunks.</param>
/// <param name="Upload">The id in the keys of the chunks, or null.</param>
/// <param name="ChunkedBytes">The total size of the chunks.</param>
internal sealed record SnapshotManifest(DateTime Timestamp, Payload Payload, Guid? Upload = null, int ChunkedBytes = 0)
{
    /// <summary>The last stored event in the snapshot's state. Null if no actor of a journal in a quorum has saved it.</summary>
    public EventMark? Basis { get; init; }

    /// <summary>The key prefix of that journal.</summary>
    public string Journal { get; init; } = "";

    /// <summary>The persistence id if the key has only its hash, and the snapshot has a basis. Otherwise empty.</summary>
    public string LongId { get; init; } = "";

    public static SnapshotManifest Decode(KeyValue entry)
    {
        var reader = new PackedReader(entry);
        var timestamp = new DateTime(reader.Number(), (DateTimeKind)reader.Number());
        var payload = new Payload((int)reader.Number(), reader.Text(), reader.Bytes().ToArray());
        var manifest = new SnapshotManifest(timestamp, payload);
        if (reader.Number() is var bytes and > 0) manifest = manifest with { Upload = reader.Id(), ChunkedBytes = checked((int)bytes) };
        if (reader.IsAtEnd) return manifest;
        manifest = manifest with { Basis = new(reader.Number(), reader.Mark()), Journal = reader.Text(), LongId = reader.Text() };
        return PersistenceKeys.IsName(manifest.Journal) ? manifest : throw reader.Damaged();
    }

    public ByteString Encode()
    {
        var writer = new PackedWriter().Number(Timestamp.Ticks).Number((int)Timestamp.Kind)
            .Number((uint)Payload.SerializerId).Text(Payload.Manifest).Bytes(Payload.Bytes).Number(ChunkedBytes);
        if (Upload is { } upload) writer.Bytes(upload.ToByteArray(bigEndian: true));
        if (Basis is { } basis) writer.Number(basis.SequenceNr).Mark(basis.Writer).Text(Journal).Text(LongId);
        return writer.ToValue();
    }
}
