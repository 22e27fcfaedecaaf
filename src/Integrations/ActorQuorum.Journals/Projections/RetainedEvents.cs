using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Reads and releases the deleted events that one cluster retains for one projection. When an actor deletes events that a projection has
/// not handled yet, the cluster keeps a copy of their records until the projection has passed them, much like a PostgreSQL replication
/// slot. It keeps the projection's erasure notices in the same way.
/// </summary>
internal sealed class RetainedEvents(JournalClusterClient cluster, string name)
{
    private const int FirstPageRecords = 32;

    private static readonly char[] s_letters = [SlotKeys.RetainedLetter, SlotKeys.NoticeLetter];

    private readonly SlotKeys _keys = new(cluster.Keys, KeyName.Of(name));

    /// <summary>
    /// Deletes the retained events of a persistence ID for all projections, up to <paramref name="revision"/>. The ID must be marked as
    /// being erased, so that no new copies appear.
    /// </summary>
    public static async Task EraseAsync(JournalClusterClient cluster, KeyName id, long revision, CancellationToken cancellationToken)
    {
        foreach (var name in await ProjectionRegistration.ListNamesAsync(cluster, cancellationToken).AnyContext())
            await new RetainedEvents(cluster, name).ReleaseAsync(SlotKeys.RetainedLetter, long.MaxValue, IsErased, 0, cancellationToken)
                .AnyContext();

        // Keep copies from later revisions, because the persistence ID may have been reused.
        bool IsErased(IndexEntry entry) => entry.Revision <= revision && entry.Id.Span.SequenceEqual(id.Span);
    }

    /// <summary>Returns the names of the projections that still need deleted events of a persistence ID.</summary>
    public static Task<List<string>> ListWaitingAsync(JournalRouter router, string persistenceId, CancellationToken cancellationToken) =>
        router.RunAsync(
            async topology =>
            {
                var id = KeyName.Of(persistenceId);
                List<string> names = [];
                foreach (var cluster in topology.GetOwnerHistory(id))
                {
                    foreach (var name in await ProjectionRegistration.ListNamesAsync(cluster, cancellationToken).AnyContext())
                        if (!names.Contains(name) && await new RetainedEvents(cluster, name).HasUnhandledAsync(id, cancellationToken)
                            .AnyContext())
                            names.Add(name);
                }

                return names;
            },
            cancellationToken);

    /// <summary>Deletes the retained events and notices that a projection has already handled.</summary>
    public static async Task ReleaseAsync(ProjectionRegistration registration, CancellationToken cancellationToken)
    {
        var retained = new RetainedEvents(registration.Cluster, registration.Name);
        var last = registration.Subscription.Positions.Max(position => position.Offset);
        foreach (var letter in registration.Counters.KeptBytes == 0 ? [] : s_letters)
            await retained.ReleaseAsync(letter, last, IsHandled, registration.ModifiedAt, cancellationToken).AnyContext();

        bool IsHandled(IndexEntry entry) => !registration.Subscription.Needs(entry.Id, entry.LastOffset);
    }

    public async Task<bool> HasNoticesAsync(CancellationToken cancellationToken) =>
        await cluster.Reader.FindFirstAsync(GetRange(SlotKeys.NoticeLetter, after: -1, long.MaxValue), cancellationToken)
            .AnyContext() is not null;

    public async Task ReleaseAllAsync(CancellationToken cancellationToken)
    {
        foreach (var letter in s_letters) await ReleaseAsync(letter, long.MaxValue, _ => true, 0, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Returns the notices and the events of the retained records whose last offset is greater than <paramref name="after"/> and at most
    /// <paramref name="last"/>. The notices come last.
    /// </summary>
    public async Task<List<FoundEvent>> ReadAsync(
        StoreReader reader, SliceRange slices, long after, long last, CancellationToken cancellationToken)
    {
        List<FoundEvent> events = [];
        foreach (var letter in s_letters)
        {
            var pages = reader.ReadPagesAsync(GetRange(letter, after, last), FirstPageRecords, cancellationToken);
            await foreach (var stored in pages.SelectMany(page => page).AnyContext())
            {
                var entry = _keys.ParseRetainedKey(stored.Key);
                if (!slices.Contains(entry.Id)) continue;
                if (letter == SlotKeys.NoticeLetter) events.Add(ToNotice(entry, stored));
                else events.AddRange(
                    await new EventReader(reader, cluster.Keys).DecodeAsync(entry, stored, cancellationToken).AnyContext());
            }
        }

        return events;
    }

    /// <summary>A notice has no timestamp, so it gets the current time, from which the worker's lag then counts.</summary>
    private static FoundEvent ToNotice(IndexEntry entry, KeyValue stored) =>
        new(entry.LastOffset, new PackedReader(stored).Text(), new(0, Scheduler.UtcNow.Ticks, "", "", [], new(0, "", [])))
        {
            IsErasureNotice = true,
        };

    /// <summary>
    /// Returns the key range of the offsets after <paramref name="after"/> (-1 for all), up to and including <paramref name="last"/>. Both
    /// bounds omit the persistence ID, so they sort before all real keys of their offset. If <paramref name="last"/> is
    /// <c>long.MaxValue</c>, the addition overflows, but the encoded key still sorts last.
    /// </summary>
    private KeyInterval GetRange(char letter, long after, long last) =>
        new(_keys.GetRetainedKey(after + 1, letter: letter).Memory, _keys.GetRetainedKey(unchecked(last + 1), letter: letter).Memory);

    /// <summary>Returns the offset of an ID's last retained record or last notice, or zero.</summary>
    public async Task<long> FindLastAsync(KeyName id, CancellationToken cancellationToken, char letter = SlotKeys.RetainedLetter)
    {
        var last = 0L;
        await foreach (var page in ListKeysAsync(letter, long.MaxValue, cancellationToken).AnyContext())
            foreach (var entry in page.Select(stored => _keys.ParseRetainedKey(stored.Key))
                .Where(entry => entry.Id.Span.SequenceEqual(id.Span)))
                last = entry.LastOffset;
        return last;
    }

    private async Task<bool> HasUnhandledAsync(KeyName id, CancellationToken cancellationToken)
    {
        var last = await FindLastAsync(id, cancellationToken).AnyContext();
        try
        {
            if (last == 0) return false;
            var registration = await ProjectionRegistration.ReadAsync(cluster, name, cancellationToken).AnyContext();
            return registration.Subscription.Needs(id, last);
        }
        catch (InvalidDataException)
        {
            // A corrupt registration must not prevent an erasure. The projection reports the corruption itself.
            return false;
        }
    }

    /// <summary>
    /// Deletes the matching records up to the offset <paramref name="last"/>. Unless <paramref name="modifiedAt"/> is zero, the
    /// registration must still have that revision.
    /// </summary>
    private async Task ReleaseAsync(
        char letter, long last, Func<IndexEntry, bool> predicate, long modifiedAt, CancellationToken cancellationToken)
    {
        await foreach (var page in ListKeysAsync(letter, last, cancellationToken).AnyContext())
        {
            var selected = page.Select(stored => _keys.ParseRetainedKey(stored.Key) with { Revision = stored.CreateRevision })
                .Where(predicate);
            foreach (var records in selected.Chunk(ReleaseRetainedEventsStep.MaxRecords))
            {
                var release = new ReleaseRetainedEventsStep(_keys.Name, modifiedAt, [.. records]);
                if (await cluster.ChangeAsync(release, cancellationToken).AnyContext() != ChangeResult.Done) return;
            }
        }
    }

    private IAsyncEnumerable<IReadOnlyList<KeyValue>> ListKeysAsync(char letter, long last, CancellationToken cancellationToken)
    {
        var request = GetRange(letter, after: -1, last).ToRequest(ReleaseRetainedEventsStep.MaxRecords);
        request.KeysOnly = true;
        return cluster.Reader.ReadPagesAsync(request, cancellationToken);
    }
}
