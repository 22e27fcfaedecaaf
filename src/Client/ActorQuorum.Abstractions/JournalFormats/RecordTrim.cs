using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The request of <see cref="CommandKind.TrimEvents"/>, which deletes the first events of a journal record (the events of one atomic write,
/// stored under one key) by rewriting it.
/// </summary>
/// <remarks>
/// A transaction is not used, because it would contain a put, which a full store rejects. The remaining events keep their offsets, because
/// offsets are counted back from the record's last event.
/// </remarks>
/// <param name="Keys">The journal.</param>
/// <param name="Id">The persistence ID.</param>
/// <param name="LastSequenceNr">The sequence number of the record's last event, which is part of its key.</param>
/// <param name="ToSequenceNr">The last event that is deleted. It is below <paramref name="LastSequenceNr"/>.</param>
internal sealed record RecordTrim(PersistenceKeys Keys, KeyName Id, long LastSequenceNr, long ToSequenceNr)
{
    /// <summary>Returns null if the request is malformed.</summary>
    public static RecordTrim? Read(ReadOnlyMemory<byte> request) => PackedReader.TryParse<RecordTrim>(request, static (ref reader) =>
    {
        var trim = new RecordTrim(reader.Keys(), reader.Name(), reader.Number(), reader.Number());
        return trim.ToSequenceNr < trim.LastSequenceNr ? trim : null;
    });

    public PackedWriter Encode() => new PackedWriter().Text(Keys.Prefix).Bytes(Id.Span).Number(LastSequenceNr).Number(ToSequenceNr);

    /// <summary>
    /// Returns the trimmed value, or null if there is nothing to trim. Events are delta-encoded, so only the header of the new first event
    /// must be re-encoded.
    /// </summary>
    public byte[]? Trim(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        // A record is: epoch, persistence ID (if it is too long for the key), event count, events. An event is: sequence number delta,
        // timestamp delta, a flag for whether new shared fields follow, those fields, payload.
        var reader = new PackedReader(key, value);
        var epoch = reader.Number();
        var longId = reader.Bytes();
        var count = reader.Count();
        var sequenceNr = 0L;
        var timestamp = 0L;
        ReadOnlySpan<byte> sharedFields = default;
        for (var deleted = 0; deleted < count; deleted++)
        {
            sequenceNr += reader.Number();
            timestamp += reader.Number();
            if (reader.Number() != 0) sharedFields = ReadSharedFields(ref reader);
            if (sequenceNr <= ToSequenceNr)
            {
                reader.Bytes();
                continue;
            }

            if (deleted == 0) return null;
            var start = new PackedWriter().Number(epoch).Bytes(longId).Number(count - deleted);
            start.Number(sequenceNr).Number(timestamp).Number(sharedFields.IsEmpty ? 0 : 1);
            return [.. start.Written, .. sharedFields, .. reader.Rest];
        }

        throw reader.Corrupt();
    }

    /// <summary>Reads the fields that consecutive events can share: the writer, the manifests, the serializer and the tags.</summary>
    private static ReadOnlySpan<byte> ReadSharedFields(scoped ref PackedReader reader)
    {
        var start = reader.Rest;
        reader.Bytes();
        reader.Bytes();
        reader.Number();
        reader.Bytes();
        for (var tags = reader.Count(); tags > 0; tags--) reader.Bytes();
        return start[..^reader.Rest.Length];
    }
}
