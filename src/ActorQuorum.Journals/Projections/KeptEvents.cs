using ActorQuorum.Commands;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Appends.Changes;
using ActorQuorum.StateMachine.Appends.Slots;

namespace ActorQuorum.Journals.Projections;

/// <summary>Reads and deletes the copies of deleted records that one cluster keeps for one projection.</summary>
internal sealed class KeptEvents(JournalPart part, string name)
{
    private const int FirstPageRecords = 32;

    private readonly SlotKeys _keys = new(part.Keys, KeyName.Of(name));

    /// <summary>Deletes all copies of an id. Its record must say that it is being erased, so that no new ones appear.</summary>
    public static async Task EraseAsync(JournalPart part, KeyName id, long revision, CancellationToken cancellationToken)
    {
        foreach (var name in await Registration.ListNamesAsync(part, cancellationToken).AnyContext())
            await new KeptEvents(part, name).ReleaseAsync(long.MaxValue, IsErased, modifiedAt: 0, cancellationToken).AnyContext();

        // Later copies stay, because the id can begin again.
        bool IsErased(IndexEntry entry) => entry.Revision <= revision && entry.Id.Span.SequenceEqual(id.Span);
    }

    /// <summary>Deletes the copies that a projection has passed.</summary>
    public static Task ReleaseAsync(Registration stored, CancellationToken cancellationToken) => stored.Account.KeptBytes == 0
        ? Task.CompletedTask
        : new KeptEvents(stored.Part, stored.Name).ReleaseAsync(
            stored.Slot.Passed.Max(next => next.Offset), entry => !stored.Slot.Needs(entry.Id, entry.LastOffset), stored.ModifiedAt,
            cancellationToken);

    public Task ReleaseAllAsync(CancellationToken cancellationToken) =>
        ReleaseAsync(long.MaxValue, _ => true, modifiedAt: 0, cancellationToken);

    /// <summary>Returns the events of the records whose last offset is above one bound, and not above the other.</summary>
    public async Task<List<FoundEvent>> ReadAsync(
        StoreReader reader, SliceRange slices, long after, long last, CancellationToken cancellationToken)
    {
        List<FoundEvent> events = [];
        await foreach (var page in reader.ReadPagesAsync(GetRange(after, last), FirstPageRecords, cancellationToken).AnyContext())
        {
            foreach (var stored in page)
            {
                var entry = _keys.ReadKept(stored.Key);
                if (!slices.Contains(entry.Id)) continue;
                events.AddRange(await new EventReader(reader, part.Keys).DecodeAsync(entry, stored, cancellationToken).AnyContext());
            }
        }

        return events;
    }

    /// <summary>The key without an id comes before all others of its offset. The highest offset wraps to a still higher key.</summary>
    private KeyInterval GetRange(long after, long last) => new(_keys.GetKept(after + 1).Memory, _keys.GetKept(unchecked(last + 1)).Memory);

    private async Task ReleaseAsync(long last, Func<IndexEntry, bool> selects, long modifiedAt, CancellationToken cancellationToken)
    {
        var request = StoreReader.Request(GetRange(after: -1, last), SlotRelease.MaxRecords);
        request.KeysOnly = true;
        await foreach (var page in new StoreReader(part.Other).ReadPagesAsync(request, cancellationToken).AnyContext())
        {
            var selected = page.Select(stored => _keys.ReadKept(stored.Key) with { Revision = stored.CreateRevision }).Where(selects);
            foreach (var records in selected.Chunk(SlotRelease.MaxRecords))
            {
                var release = new SlotRelease(_keys.Name, modifiedAt, [.. records]);
                if (await part.TryChangeAsync(release, cancellationToken).AnyContext() != ChangeResult.Done) return;
            }
        }
    }
}
