using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Journal.Slots;

namespace ActorQuorum.StateMachine.Journal.Changes;

/// <summary>
/// A journal step that deletes the copies of deleted events and the erasure notices which <see cref="ProjectionRetention"/> retained for a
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

    public static ReleaseRetainedEventsStep Read(ref PackedReader reader, ReadOnlyMemory<byte> request)
    {
        var release = new ReleaseRetainedEventsStep(reader.Name(request), reader.Number(), []);
        while (!reader.IsAtEnd && release.Records.Count < MaxRecords)
            release.Records.Add(new(reader.Name(request), reader.Number(), reader.Number(), Revision: 0));
        return release;
    }

    public void WriteTo(PackedWriter request)
    {
        request.Number(Kind).Bytes(Name.Span).Number(ModifiedAt);
        foreach (var record in Records) request.Bytes(record.Id.Span).Number(record.LastSequenceNr).Number(record.LastOffset);
    }

    public ChangeResult Apply(JournalChangeContext context)
    {
        var keys = new SlotKeys(context.Keys, Name);
        if (ModifiedAt != 0 && context.Find(keys.Slot)?.ModRevision != ModifiedAt) return ChangeResult.Outdated;
        var counters = ProjectionRetention.ReadCounters(context, keys);
        var freedBytes = 0L;
        foreach (var record in Records)
        {
            var kept = context.Find(keys.GetRetainedKey(record.LastOffset, record.Id, record.LastSequenceNr))
                ?? context.Find(keys.GetNoticeKey(record.LastOffset, record.Id));
            if (kept is null) continue;
            counters = ProjectionRetention.Drop(context, counters, record.Id, record.LastOffset);
            freedBytes += SlotCounters.KeyBytes + kept.ValueLength;
            context.Index.Delete(kept, context.Revision);
        }

        if (freedBytes > 0)
            context.Put(keys.Counters, (counters with { KeptBytes = Math.Max(0, counters.KeptBytes - freedBytes) }).Encode());
        return ChangeResult.Done;
    }
}
