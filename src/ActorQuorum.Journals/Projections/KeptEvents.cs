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
        {
            var kept = new KeptEvents(part, name);
            var isNeeded = await kept.HasUnhandledAsync(id, cancellationToken).AnyContext();

            // The first count survives an interruption. The second one reaches a worker that has read the copies in between.
            if (isNeeded) await Registration.ChangeAsync(part, name, Count, cancellationToken).AnyContext();
            await kept.ReleaseAsync(long.MaxValue, IsErased, modifiedAt: 0, cancellationToken).AnyContext();
            if (isNeeded) await Registration.ChangeAsync(part, name, Count, cancellationToken).AnyContext();
        }

        static Registration Count(Registration stored) => stored with { CopyErasures = stored.CopyErasures + 1 };

        // Later copies stay, because the id can begin again.
        bool IsErased(IndexEntry entry) => entry.Revision <= revision && entry.Id.Span.SequenceEqual(id.Span);
    }

    /// <summary>Returns the projections that still need deleted events of an id.</summary>
    public static Task<List<string>> ListWaitingAsync(JournalRouter router, string persistenceId, CancellationToken cancellationToken) =>
        router.RunAsync(
            async view =>
            {
                var id = KeyName.Of(persistenceId);
                List<string> names = [];
                foreach (var part in view.GetChain(id))
                {
                    foreach (var name in await Registration.ListNamesAsync(part, cancellationToken).AnyContext())
                        if (!names.Contains(name) && await new KeptEvents(part, name).HasUnhandledAsync(id, cancellationToken).AnyContext())
                            names.Add(name);
                }

                return names;
            },
            cancellationToken);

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

    /// <summary>Returns the offset of an ID's last retained record, or zero.</summary>
    public async Task<long> FindLastAsync(KeyName id, CancellationToken cancellationToken)
    {
        var last = 0L;
        var request = StoreReader.Request(GetRange(after: -1, long.MaxValue), SlotRelease.MaxRecords);
        request.KeysOnly = true;
        await foreach (var page in new StoreReader(part.Other).ReadPagesAsync(request, cancellationToken).AnyContext())
            foreach (var entry in page.Select(stored => _keys.ReadKept(stored.Key)).Where(entry => entry.Id.Span.SequenceEqual(id.Span)))
                last = entry.LastOffset;
        return last;
    }

    private async Task<bool> HasUnhandledAsync(KeyName id, CancellationToken cancellationToken)
    {
        var last = await FindLastAsync(id, cancellationToken).AnyContext();
        try
        {
            return last > 0 && (await Registration.ReadAsync(part, name, cancellationToken).AnyContext()).Slot.Needs(id, last);
        }
        catch (InvalidDataException)
        {
            // A damaged registration must not stop an erasure. Its projection reports it.
            return false;
        }
    }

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
