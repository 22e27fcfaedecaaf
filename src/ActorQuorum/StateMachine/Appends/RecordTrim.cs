using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>
/// <see cref="CommandKind.TrimEvents"/>: rewrites a record without its first events. A transaction could do the same, but it would contain
/// a put, which a full store refuses. The other events keep their offsets, because those count back from the last one.
/// </summary>
/// <param name="Keys">The journal.</param>
/// <param name="Id">The persistence id.</param>
/// <param name="LastSequenceNr">The number in the record's key.</param>
/// <param name="ToSequenceNr">The last event that is deleted. It is below <paramref name="LastSequenceNr"/>.</param>
internal sealed record RecordTrim(PersistenceKeys Keys, KeyName Id, long LastSequenceNr, long ToSequenceNr)
{
    /// <summary>Returns null if the request is malformed.</summary>
    public static RecordTrim? Read(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request.Span);
            var prefix = reader.Text();
            var id = reader.Name(request);
            var last = reader.Number();
            var to = reader.Number();
            return reader.IsAtEnd && to < last && PersistenceKeys.IsName(prefix) ? new(new(prefix), id, last, to) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public PackedWriter Encode() => new PackedWriter().Text(Keys.Prefix).Bytes(Id.Span).Number(LastSequenceNr).Number(ToSequenceNr);

    /// <summary>Changes nothing if the record is missing, or if its events are already deleted.</summary>
    /// <exception cref="InvalidDataException">The record is damaged.</exception>
    public WriteOutcome Apply(IKeyIndex index, long revision)
    {
        var key = Keys.Record(Id, LastSequenceNr).Span;
        if (!index.TryFind(key, out var record) || Trim(key, record.Newest.Value.Span) is not { } rest) return new(null);
        index.Put(key, rest, revision);
        return new(null, HasChanged: true);
    }

    /// <summary>Reads the fields that consecutive events can share: the writer, the manifests, the serializer and the tags.</summary>
    private static ReadOnlySpan<byte> ReadDescription(scoped ref PackedReader reader)
    {
        var start = reader.Rest;
        reader.Bytes();
        reader.Bytes();
        reader.Number();
        reader.Bytes();
        for (var tags = reader.Count(); tags > 0; tags--) reader.Bytes();
        return start[..^reader.Rest.Length];
    }

    /// <summary>An event is stored relative to the previous one, so only the start of the new first event is encoded again.</summary>
    private byte[]? Trim(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new PackedReader(key, value);
        var epoch = reader.Number();
        var longId = reader.Bytes();
        var count = reader.Count();
        var sequenceNr = 0L;
        var timestamp = 0L;
        ReadOnlySpan<byte> description = default;
        for (var deleted = 0; deleted < count; deleted++)
        {
            sequenceNr += reader.Number();
            timestamp += reader.Number();
            if (reader.Number() != 0) description = ReadDescription(ref reader);
            if (sequenceNr <= ToSequenceNr)
            {
                reader.Bytes();
                continue;
            }

            if (deleted == 0) return null;
            var start = new PackedWriter().Number(epoch).Bytes(longId).Number(count - deleted);
            start.Number(sequenceNr).Number(timestamp).Number(description.IsEmpty ? 0 : 1);
            return [.. start.Written, .. description, .. reader.Rest];
        }

        throw reader.Damaged();
    }
}
