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
    public static SnapshotManifest Decode(KeyValue entry)
    {
        var reader = new PackedReader(entry);
        var timestamp = new DateTime(reader.Number(), (DateTimeKind)reader.Number());
        var payload = new Payload((int)reader.Number(), reader.Text(), reader.Bytes().ToArray());
        return reader.Number() is var bytes and > 0 ? new(timestamp, payload, reader.Id(), checked((int)bytes)) : new(timestamp, payload);
    }

    public ByteString Encode()
    {
        var writer = new PackedWriter().Number(Timestamp.Ticks).Number((int)Timestamp.Kind)
            .Number((uint)Payload.SerializerId).Text(Payload.Manifest).Bytes(Payload.Bytes).Number(ChunkedBytes);
        if (Upload is { } upload) writer.Bytes(upload.ToByteArray(bigEndian: true));
        return writer.ToValue();
    }
}
