using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Keeps an erasure (the permanent removal of a persistence ID by <c>IdEraser</c>) from silently removing events that a projection has not
/// handled yet.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item><see cref="WaitAsync"/> gives the running projections up to 15 seconds to catch up. The persistence ID is still usable then, so
/// cancelling the wait does no harm.</item>
/// <item>Once the ID accepts no more events, and before any are deleted, <see cref="RecordOvertakenAsync"/> records a defect for each
/// projection that is still behind, so that an operator learns that its read model may be wrong.</item>
/// <item>The erasure's first command leaves each projection a notice. <see cref="WaitForNoticesAsync"/> waits until they are gone, because
/// they contain the ID.</item>
/// </list>
/// </remarks>
internal sealed class ErasureBarrier(JournalRouter router, string persistenceId)
{
    /// <summary>Long enough for another replica to take over the workers of a crashed one.</summary>
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(100);

    private readonly KeyName _id = KeyName.Of(persistenceId);
    private readonly MonotonicTimestamp _startedAt = MonotonicTimestamp.Now;

    /// <summary>
    /// The running batch of the projection handler that has called this erasure, or null. Waiting for that projection would deadlock.
    /// </summary>
    private readonly RunningBatch? _callingBatch =
        BatchRunner.Current?.Projection.Journal.Keys.Prefix == router.Keys.Prefix ? BatchRunner.Current : null;

    /// <summary>The names of the projections that had not handled all events when they were erased.</summary>
    public SortedSet<string> Overtaken { get; } = new(StringComparer.Ordinal);

    /// <summary>The names of the projections that may have data of the ID, and have no callback for the notice.</summary>
    public SortedSet<string> WithoutCallback { get; } = new(StringComparer.Ordinal);

    /// <summary>The names of the projections that had not passed their notice when <see cref="WaitForNoticesAsync"/> ended.</summary>
    public SortedSet<string> Pending { get; } = new(StringComparer.Ordinal);

    /// <summary>Deletes the hashes of erased IDs (key kind 'f'), which stored data can contain and nothing reads.</summary>
    public static async Task DeleteStoredHashesAsync(JournalClusterClient cluster, CancellationToken stop)
    {
        var hashes = cluster.Keys.GetRange('f');
        if (await cluster.Reader.FindFirstAsync(hashes, stop).AnyContext() is not null)
            await cluster.Store.CommitAsync(new TxnRequest { Success = { Txn.Delete(hashes) } }, stop).AnyContext();
    }

    public async Task WaitAsync(JournalClusterClient cluster, CancellationToken stop)
    {
        // Skip the projections that select none of the ID's events (Last is zero), and the one whose handler has called this erasure.
        var projections = await FindLastOffsetsAsync(cluster, stop).AnyContext();
        var awaited = projections.Where(projection => projection.Last > 0 && projection.Stored.Name != _callingBatch?.Projection.Name);
        foreach (var (listed, last) in awaited)
        {
            while (_startedAt.Elapsed < s_maxWait)
            {
                var registration = await ProjectionRegistration.ReadAsync(cluster, listed.Name, stop).AnyContext();
                var progress = await ProjectionProgress.ReadAsync(router, registration, stop).AnyContext();

                // Stop waiting if the projection is stopped, has no running replica or awaits an operator's decision, or if it no longer
                // needs the ID's last event.
                if (registration.StopReason != StopReason.None || !progress.IsRunning || progress.AwaitsDecision
                    || !progress.Subscription.Needs(_id, last))
                    break;

                // Also stop if the event is in a long-running batch of this process, whose handler may be awaiting this erasure.
                if (RunningBatch.FindBlocked(router, registration.Name).Any(batch => batch.Contains(persistenceId, last))) break;
                await Task.Delay(s_pollInterval, Scheduler.Time, stop).AnyContext();
            }
        }

        if (projections.Count == 0) return;

        // The tags of deleted events are unknown, so any projection may have handled them.
        var (head, _) = await cluster.Reader.GetAsync(cluster.Keys.Head(_id), stop).AnyContext();
        var concerned = projections.Where(projection => projection.Last > 0 || DeletedEvents.AreIn(head))
            .Select(projection => projection.Stored);
        WithoutCallback.UnionWith(
            concerned.Where(registration => registration.HandlesErasuresSince == 0).Select(registration => registration.Name));
    }

    /// <summary>Gives the running projections another 15 seconds to pass their notices in the ID's owner.</summary>
    public async Task WaitForNoticesAsync(JournalClusterClient owner, CancellationToken stop)
    {
        var startedAt = MonotonicTimestamp.Now;
        foreach (var listed in await ProjectionRegistration.ListAsync(owner, stop).AnyContext())
        {
            while (await new RetainedEvents(owner, listed.Name).FindLastAsync(_id, stop, SlotKeys.NoticeLetter).AnyContext() != 0)
            {
                var canPass = listed.StopReason == StopReason.None && listed.Name != _callingBatch?.Projection.Name
                    && (await ProjectionProgress.ReadAsync(router, listed, stop).AnyContext()).IsRunning;
                if (!canPass || startedAt.Elapsed >= s_maxWait)
                {
                    Pending.Add(listed.Name);
                    break;
                }

                await Task.Delay(s_pollInterval, Scheduler.Time, stop).AnyContext();
            }
        }
    }

    /// <summary>
    /// Adds each projection that has not handled the ID's last event to <see cref="Overtaken"/>, and records a defect in its registration.
    /// </summary>
    public async Task RecordOvertakenAsync(JournalClusterClient cluster, CancellationToken stop)
    {
        foreach (var (registration, last) in await FindLastOffsetsAsync(cluster, stop).AnyContext())
        {
            if (last == 0) continue;
            var batches = registration.Name == _callingBatch?.Projection.Name
                ? [_callingBatch]
                : RunningBatch.FindBlocked(router, registration.Name);
            var holder = batches.FirstOrDefault(batch => batch.Contains(persistenceId, last));

            // A running batch that already holds the event can still handle it. Leave a marker, which becomes a defect only if that batch
            // fails. The batch can write the ID's data after the erasure has returned, which is harmless only if a callback for the notice
            // follows, or if a handler has asked for the erasure.
            var isHarmless = _callingBatch is not null || registration.HandlesErasuresSince != 0;
            if (isHarmless && holder is not null && await holder.TryMarkErasedAsync(cluster, persistenceId, last, stop).AnyContext())
                continue;
            if (!(await ProjectionProgress.ReadAsync(router, registration, stop).AnyContext()).Subscription.Needs(_id, last)) continue;
            Overtaken.Add(registration.Name);
            await ProjectionRegistration.ChangeAsync(
                cluster, registration.Name, current =>
                    current with { Defects = current.Defects | ReadModelDefects.MissedErasedEvents }, stop)
                .AnyContext();
        }
    }

    private static bool Matches(StoredEvent storedEvent, ProjectionRegistration registration) =>
        registration.Subscription.Tag is not { } tag || storedEvent.Tags.Contains(tag);

    /// <summary>Returns each projection with the offset of the ID's last event that its query selects, or zero if there is none.</summary>
    private async Task<List<(ProjectionRegistration Stored, long Last)>> FindLastOffsetsAsync(
        JournalClusterClient cluster, CancellationToken stop)
    {
        var projections = await ProjectionRegistration.ListAsync(cluster, stop).AnyContext();
        if (projections.Count == 0) return [];
        var sequenceNrs = new long[projections.Count];
        await foreach (var page in new EventReader(cluster.Reader, cluster.Keys).ReadAsync(_id, 1, long.MaxValue, stop).AnyContext())
            foreach (var (i, registration) in projections.Index())
                sequenceNrs[i] = page.FindLast(
                    storedEvent => storedEvent.Corruption is null && Matches(storedEvent, registration))?.SequenceNr ?? sequenceNrs[i];
        var offsets = await Task.WhenAll(projections.Select((registration, i) => FindOffsetAsync(registration, sequenceNrs[i], stop)))
            .AnyContext();
        return [.. projections.Zip(offsets)];
    }

    /// <summary>
    /// Returns an event's offset. If the actor has deleted the event, it searches the copies that are retained for the projection.
    /// </summary>
    private async Task<long> FindOffsetAsync(ProjectionRegistration registration, long sequenceNr, CancellationToken stop)
    {
        var reader = registration.Cluster.Reader;
        try
        {
            if (sequenceNr > 0 && await new EventReader(reader, router.Keys).FindOffsetAsync(_id, sequenceNr).AnyContext() is { } offset)
                return offset;
            var retained = new RetainedEvents(registration.Cluster, registration.Name);
            var last = await retained.FindLastAsync(_id, stop).AnyContext();
            var copies = await retained.ReadAsync(reader, SliceRange.All, last - 1, last, stop).AnyContext();
            return copies.FindLast(found => !found.IsErasureNotice && Matches(found.Event, registration)).Offset;
        }
        catch (InvalidDataException)
        {
            // A corrupt index entry must not prevent an erasure.
            return 0;
        }
    }
}
