using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals;

/// <summary>
/// The stored form of journal events: the value of one key, which holds the events of one or more atomic writes of a persistence ID.
/// </summary>
/// <remarks>
/// Sequence numbers and timestamps are delta-encoded. An event's metadata (writer, manifests, serializer and tags) is omitted when it
/// equals that of the previous event, which a flag indicates.
/// </remarks>
/// <param name="Epoch">The epoch (a numbered section of the journal's indexes) that contains the record's index keys.</param>
/// <param name="LongId">The persistence ID if it is so long that the key contains only its hash. Otherwise empty.</param>
/// <param name="Events">At least one event, in ascending order.</param>
internal sealed record EventRecord(int Epoch, string LongId, IReadOnlyList<StoredEvent> Events)
{
    public long LastSequenceNr => Events[^1].SequenceNr;

    public static EventRecord? TryDecode(KeyValue entry, out InvalidDataException? corruption)
    {
        try
        {
            corruption = null;
            return Decode(entry);
        }
        catch (InvalidDataException e)
        {
            corruption = e;
            return null;
        }
    }

    public static EventRecord Decode(KeyValue entry)
    {
        var reader = new PackedReader(entry);
        var epoch = (int)reader.Number();
        var longId = reader.Text();
        var events = new StoredEvent[reader.Count()];
        var sequenceNr = 0L;
        var timestamp = 0L;
        var serializerId = 0;
        var writerGuid = "";
        var manifest = "";
        var serializerManifest = "";
        string[] tags = [];
        for (var i = 0; i < events.Length; i++)
        {
            sequenceNr += reader.Number();
            timestamp += reader.Number();

            // The flag that new metadata follows.
            if (reader.Number() != 0)
            {
                writerGuid = reader.Text();
                manifest = reader.Text();
                serializerId = (int)reader.Number();
                serializerManifest = reader.Text();
                var tagCount = reader.Count();
                tags = tagCount > 0 ? new string[tagCount] : [];
                for (var j = 0; j < tags.Length; j++) tags[j] = reader.Text();
            }

            var payload = new Payload(serializerId, serializerManifest, reader.Bytes().ToArray());
            events[i] = new(sequenceNr, timestamp, writerGuid, manifest, tags, payload);
        }

        return events.Length > 0 && reader.IsAtEnd ? new(epoch, longId, events) : throw reader.Corrupt();
    }

    public PackedWriter WriteTo(PackedWriter writer)
    {
        writer.Number(Epoch).Text(LongId).Number(Events.Count);
        StoredEvent? previous = null;
        foreach (var stored in Events)
        {
            var hasSameMetadata = previous is not null && stored.HasSameMetadata(previous);
            writer.Number(stored.SequenceNr - (previous?.SequenceNr ?? 0)).Number(stored.Timestamp - (previous?.Timestamp ?? 0));
            writer.Number(hasSameMetadata ? 0 : 1);
            if (!hasSameMetadata)
            {
                writer.Text(stored.WriterGuid).Text(stored.Manifest).Number((uint)stored.Payload.SerializerId)
                    .Text(stored.Payload.Manifest);
                writer.Number(stored.Tags.Length);
                foreach (var tag in stored.Tags) writer.Text(tag);
            }

            writer.Bytes(stored.Payload.Bytes);
            previous = stored;
        }

        return writer;
    }

    /// <summary>Returns the distinct tags of all events.</summary>
    public IReadOnlyCollection<string> GetTags() =>
        Events is [var only] ? only.Tags : [.. Events.SelectMany(stored => stored.Tags).Distinct()];
}
