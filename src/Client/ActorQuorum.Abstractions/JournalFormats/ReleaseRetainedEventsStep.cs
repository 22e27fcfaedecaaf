using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// A journal step that deletes the copies of deleted events and the erasure notices which <c>ProjectionRetention</c> retained for a
/// projection, once the projection has processed them or the copies' persistence ID is erased.
/// </summary>
/// <param name="Name">The name of the projection.</param>
/// <param name="ModifiedAt">
/// The expected modification revision of the projection's slot (the key that stores its position), or zero to skip that check during an
/// erasure.
/// </param>
/// <param name="Records">The notices, and the event records whose copies are deleted. Their revisions are ignored.</param>
internal sealed record ReleaseRetainedEventsStep(KeyName Name, long ModifiedAt, List<IndexEntry> Records) : IJournalStep
{
    public const int Kind = 7;
    public const int MaxRecords = 128;

    public static ReleaseRetainedEventsStep Read(ref PackedReader reader)
    {
        var release = new ReleaseRetainedEventsStep(reader.Name(), reader.Number(), []);
        while (!reader.IsAtEnd && release.Records.Count < MaxRecords)
            release.Records.Add(new(reader.Name(), reader.Number(), reader.Number(), Revision: 0));
        return release;
    }

    public void WriteTo(PackedWriter request)
    {
        request.Number(Kind).Bytes(Name.Span).Number(ModifiedAt);
        foreach (var record in Records) request.Bytes(record.Id.Span).Number(record.LastSequenceNr).Number(record.LastOffset);
    }
}
