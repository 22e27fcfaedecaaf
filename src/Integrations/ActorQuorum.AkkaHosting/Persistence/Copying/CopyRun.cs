using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// One run of a <see cref="JournalCopy"/>: it copies the events and snapshots that the target lacks, and verifies the result. It keeps no
/// checkpoint, because the target's contents show where an interrupted copy resumes.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>List the persistence IDs, and check that the source reports tags (see <see cref="CopyPreflight"/>).</item>
/// <item>For each ID, read the target's highest sequence number, and check that the event at that number matches the source.</item>
/// <item>Copy the missing events in the source's global order.</item>
/// <item>For each ID, copy the remaining events and the snapshots, repeat the source's deletions, and compare all events.</item>
/// </list>
/// </remarks>
internal sealed class CopyRun(
    CopySystems systems, JournalCopyOptions options, CopyProgressTracker progress, CopyProjectionGuard projections, CancellationToken stop)
{
    private const int ConcurrentIds = 4;

    /// <summary>
    /// Written and then deleted for an ID whose events are all deleted, because the only way to set a journal's highest sequence number is
    /// to write an event.
    /// </summary>
    private const string Placeholder = "This event stands for deleted ones.";

    private readonly CopySide _from = new(systems, options.From, stop);
    private readonly CopySide _to = new(systems, options.To, stop);
    private readonly ParallelOptions _parallel = new() { MaxDegreeOfParallelism = ConcurrentIds, CancellationToken = stop };

    /// <summary>The highest sequence number of each persistence ID in the target, after which the copy continues.</summary>
    private readonly ConcurrentDictionary<string, long> _copied = new();

    /// <summary>The persistence IDs whose deleted events no copied snapshot replaces, unless the user has skipped those events.</summary>
    private readonly ConcurrentBag<string> _incomplete = [];

    private CopySource Source => field ??= new(_from, [.. options.Skip?.Distinct() ?? []], systems);

    private CopyVerifier Verifier => field ??= new(_from, _to, new(systems));

    public async Task<JournalCopyProgress> RunAsync()
    {
        var preflight = new CopyPreflight(options, _from, _to, Source);
        var ids = await preflight.ListIdsAsync().ConfigureAwait(false);
        var skipped = await Source.FindSkippedAsync().ConfigureAwait(false);
        progress.Count(counts => counts with { PersistenceIds = ids.Count, Skipped = skipped.Count > 0 ? skipped : counts.Skipped });
        if (!options.AcceptedLosses.HasFlag(JournalCopyLosses.Tags)) await preflight.RequireTagsAsync(ids).ConfigureAwait(false);
        await Parallel.ForEachAsync(ids, _parallel, (id, _) => FindStartAsync(id)).ConfigureAwait(false);
        await CopyInOrderAsync().ConfigureAwait(false);
        await Parallel.ForEachAsync(_copied.Keys, _parallel, (id, _) => CompleteAsync(id)).ConfigureAwait(false);
        progress.Count(counts => counts with { PersistenceIds = _copied.Count }, isLast: true);
        if (_incomplete.IsEmpty || options.AcceptedLosses.HasFlag(JournalCopyLosses.DeletedEvents)) return progress.Counts;
        throw new InvalidDataException(
            $"No copied snapshot replaces the deleted events of {_incomplete.Count} of the persistence IDs, such as "
            + $"'{_incomplete.Min(StringComparer.Ordinal)}', so their actors would recover only part of their state. "
            + "Check From.SnapshotStore and Skip, and copy again. "
            + "If the actors do not need these events, add JournalCopyLosses.DeletedEvents to AcceptedLosses.");
    }

    /// <summary>
    /// Finds where to resume a persistence ID, and checks that the target's last event is a copy of the source's before anything is
    /// appended.
    /// </summary>
    private async ValueTask FindStartAsync(string id)
    {
        var highest = _copied[id] = await _to.ReadHighestAsync(id).ConfigureAwait(false);
        if (highest == 0) return;
        if (highest > await _from.ReadHighestAsync(id).ConfigureAwait(false))
            throw Verifier.Differs(id, $"only the target has event {highest}");
        var expected = await Source.ReadAsync(id, highest, highest).ConfigureAwait(false);
        if (expected.Count > 0) Verifier.Compare(id, expected, await _to.ReadAsync(id, highest, highest).ConfigureAwait(false));
    }

    /// <summary>
    /// Copies events in the order of the source's all-events query, because a rebuilt projection depends on the order across persistence
    /// IDs.
    /// </summary>
    private async Task CopyInOrderAsync()
    {
        if (_from.Queries is not ICurrentAllEventsQuery query) return;
        var order = query.CurrentAllEvents(Offset.NoOffset()).Select(found => (Id: found.PersistenceId, found.SequenceNr));
        await using var pages = _from.RunQuery(order.Grouped(CopySide.PageEvents)).GetAsyncEnumerator();
        while (await MoveNextAsync(pages).ConfigureAwait(false))
        {
            var page = pages.Current;
            var pending = page.GroupBy(copied => copied.Id)
                .ToDictionary(group => group.Key, group => (To: group.Max(copied => copied.SequenceNr), Events: new Queue<CopiedEvent>()));
            await Parallel.ForEachAsync(pending, _parallel, async (pair, _) =>
            {
                var (id, (to, found)) = pair;
                if (!_copied.ContainsKey(id)) await FindStartAsync(id).ConfigureAwait(false);
                await foreach (var next in Source.ReadAllAsync(id, _copied[id] + 1, to).ConfigureAwait(false)) found.Enqueue(next);
            }).ConfigureAwait(false);

            // The events were read per ID, so interleave them again in the query's order.
            List<CopiedEvent> events = [];
            foreach (var (id, sequenceNr) in page)
                while (pending[id].Events.TryPeek(out var next) && next.Event.SequenceNr <= sequenceNr)
                    events.Add(pending[id].Events.Dequeue());
            await WriteAsync(events).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Reads the next page of the query. If that fails, replays each ID to find the unreadable event, because a failed query does not
    /// identify it.
    /// </summary>
    private async Task<bool> MoveNextAsync<T>(ConfiguredCancelableAsyncEnumerable<T>.Enumerator pages)
    {
        try
        {
            return await pages.MoveNextAsync();
        }
        catch (Exception e) when (e is not (OperationCanceledException or QuorumException) && RawPayloadSystem.FindUnknownId(e) is null)
        {
            foreach (var (id, copied) in _copied)
            {
                var highest = await _from.ReadHighestAsync(id).ConfigureAwait(false);
                await Source.ReadAllAsync(id, copied + 1, highest).CountAsync().ConfigureAwait(false);
            }

            throw new InvalidDataException(
                $"{options.From.ReadJournal} cannot list all events. If it fails at a skipped event, delete that event in the source, "
                + $"or set From.ReadJournal to null, and accept the loss of the tags and of the order between IDs. {e.Message}",
                e);
        }
    }

    /// <summary>Copies the remaining events, snapshots and deletions of a persistence ID, and verifies all its events.</summary>
    private async ValueTask CompleteAsync(string id)
    {
        var highest = await _from.ReadHighestAsync(id).ConfigureAwait(false);
        while (_copied[id] < highest && await Source.ReadAsync(id, _copied[id] + 1, highest).ConfigureAwait(false) is { Count: > 0 } rest)
            await WriteAsync(rest).ConfigureAwait(false);
        var page = await Source.ReadAsync(id, 1, highest).ConfigureAwait(false);

        // If the source has no events left, write a placeholder to carry its highest sequence number over. It is deleted below.
        if (page.Count == 0 && _copied[id] < highest)
        {
            await projections.BeforeEventsAsync().ConfigureAwait(false);
            await projections.BeforeTruncatedIdAsync(id).ConfigureAwait(false);
            await _to.WriteAsync([new(new Persistent(Placeholder, highest, id, writerGuid: "copy"), [])], _copied).ConfigureAwait(false);
        }

        var isLastEventSkipped = page.Count > 0 && Source.SkipsEvent(id, highest);
        var newestSnapshot = await CopySnapshotsAsync(id).ConfigureAwait(false);

        // Everything before the source's first remaining event was deleted there.
        var deletedTo = page is [var first, ..] ? first.Event.SequenceNr - 1 : highest;
        if (deletedTo > 0) await _to.DeleteAsync(id, deletedTo).ConfigureAwait(false);

        // No snapshot covers all deleted events, so this actor can recover only part of its state.
        var firstUncovered = Math.Max(0, newestSnapshot) + 1;
        if (firstUncovered <= deletedTo)
        {
            progress.Count(counts => counts with { IncompleteIds = counts.IncompleteIds + 1 });
            if (!Source.SkipsEvents(id, firstUncovered, deletedTo)) _incomplete.Add(id);
        }

        // Verify all events, page by page. The first page has already been read.
        for (var from = 1L; from <= highest;)
        {
            if (from > 1) page = await Source.ReadAsync(id, from, highest).ConfigureAwait(false);
            var to = page is [.., var last] ? last.Event.SequenceNr : highest;
            var changed = Verifier.Compare(id, page, await _to.ReadAsync(id, from, to).ConfigureAwait(false));
            progress.Count(counts => counts with
            {
                VerifiedEvents = counts.VerifiedEvents + page.Count, ChangedTimestamps = counts.ChangedTimestamps + changed,
                TaggedEvents = counts.TaggedEvents + page.Count(copied => copied.Tags.Length > 0),
            });
            from = to + 1;
        }

        // If the user has skipped the last event, the target ends at the last one that was copied.
        var expected = isLastEventSkipped ? _copied[id] : highest;
        var stored = await _to.ReadHighestAsync(id).ConfigureAwait(false);
        if (stored != expected)
            throw Verifier.Differs(id, $"the highest sequence number is {stored} instead of {expected}");
        progress.Count(counts => counts with { VerifiedIds = counts.VerifiedIds + 1 });
    }

    /// <summary>
    /// Copies and verifies the snapshots of a persistence ID. Returns the sequence number of the newest, or -1 if there is none.
    /// </summary>
    private async Task<long> CopySnapshotsAsync(string id)
    {
        for (var to = long.MaxValue; await Source.LoadAsync(id, to).ConfigureAwait(false) is { } snapshot; to--)
        {
            to = snapshot.Metadata.SequenceNr;
            var stored = await _to.LoadAsync(id, to).ConfigureAwait(false);
            if (!Verifier.IsCopy(snapshot, stored))
            {
                await _to.SaveAsync(snapshot).ConfigureAwait(false);
                progress.Count(counts => counts with { CopiedSnapshots = counts.CopiedSnapshots + 1 });
                stored = await _to.LoadAsync(id, to).ConfigureAwait(false);
                if (!Verifier.IsCopy(snapshot, stored)) throw Verifier.Differs(id, $"snapshot {to} is not the same");
            }

            if (stored!.Metadata.Timestamp != snapshot.Metadata.Timestamp)
                progress.Count(counts => counts with { ChangedTimestamps = counts.ChangedTimestamps + 1 });
        }

        // Fail if the target has a newer snapshot than the source, because an actor would recover from it. It is not deleted, because it
        // may be the only copy.
        var newest = (await Source.LoadAsync(id, long.MaxValue).ConfigureAwait(false))?.Metadata.SequenceNr ?? -1;
        if (await _to.LoadAsync(id, long.MaxValue).ConfigureAwait(false) is { Metadata.SequenceNr: var last } && last > newest)
            throw Verifier.Differs(id, $"only the target has snapshot {last}. Delete it there if the source has deleted it");
        return newest;
    }

    private async Task WriteAsync(List<CopiedEvent> events)
    {
        if (events.Count > 0) await projections.BeforeEventsAsync().ConfigureAwait(false);
        foreach (var (first, _) in events.DistinctBy(pair => pair.Event.PersistenceId))
            if (first.SequenceNr > 1 && _copied[first.PersistenceId] == 0)
                await projections.BeforeTruncatedIdAsync(first.PersistenceId).ConfigureAwait(false);
        await _to.WriteAsync(events, _copied).ConfigureAwait(false);
        foreach (var (next, _) in events) _copied[next.PersistenceId] = next.SequenceNr;
        progress.Count(counts => counts with { CopiedEvents = counts.CopiedEvents + events.Count });
    }
}
