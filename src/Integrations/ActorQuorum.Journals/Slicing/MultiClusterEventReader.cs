using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Reads the events of one persistence ID from the clusters that have owned the ID, each of which holds a consecutive range of
/// its events. Recoveries, queries and exports use it, and it reports a gap when a restore has removed events from an earlier cluster.
/// </summary>
internal sealed class MultiClusterEventReader(JournalRouter router, bool isUrgent)
{
    /// <summary>Whether reads skip the events that an earlier cluster has lost, instead of failing.</summary>
    public bool ToleratesHoles { get; init; }

    /// <summary>In a recovery, the sequence number of the actor's snapshot, or zero without one. Null for other readers.</summary>
    public long? SnapshotAt { get; init; }

    public Task<IdLocation> FindAsync(KeyName id, CancellationToken cancellationToken) =>
        IdLocation.FindAsync(router, id, isUrgent, cancellationToken);

    public async Task<long> ReadHighestAsync(string persistenceId, CancellationToken cancellationToken) =>
        (await FindAsync(KeyName.Of(persistenceId), cancellationToken).AnyContext()).RequireNotErasing().Record.Head;

    /// <summary>
    /// Returns the events between two inclusive sequence numbers. <paramref name="to"/> must not exceed a highest sequence number that was
    /// read before.
    /// </summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        KeyName id, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (from > to) yield break;
        var location = (await FindAsync(id, cancellationToken).AnyContext()).RequireNotErasing();
        await foreach (var page in ReadAsync(location, from, to, cancellationToken).AnyContext()) yield return page;
    }

    /// <summary>
    /// Returns the events between two inclusive sequence numbers, given the ID's record that the caller has already read.
    /// </summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        IdLocation location, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var placement = await FindPlacementAsync(location, from, to, cancellationToken).AnyContext();
        while (FindBlockingProblem(placement) is { } problem && !ToleratesHoles)
        {
            // A delete between the reads of two clusters looks like data loss, so read the record again to tell them apart.
            var latestRecord = await FindAsync(location.Id, cancellationToken).AnyContext();
            if (HasSameEvents(location.Record, latestRecord.Record, from)) throw problem;

            // Continue after the deleted events only if the delete explains all missing ones. A recovery cannot skip events at all.
            if (SnapshotAt is not null || latestRecord.Record.DeletedTo < placement.LostTo) throw RecordErrors.Changed();
            from = latestRecord.Record.DeletedTo + 1;
            placement = await FindPlacementAsync(location, from, to, cancellationToken).AnyContext();
        }

        await foreach (var page in ReadAsync(location.Id, placement, cancellationToken).AnyContext()) yield return page;
    }

    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        KeyName id, EventPlacement placement, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var (cluster, _, first, last) in placement.Ranges)
        {
            await foreach (var page in GetReader(cluster).ReadAsync(id, first, last, cancellationToken).AnyContext()) yield return page;

            // Verify the cluster's identity, because an empty cluster at the same address would also have returned no events.
            if (cluster.HasMap) await router.VerifyAsync(cluster, cancellationToken).AnyContext();
        }
    }

    /// <summary>
    /// Finds which clusters hold the undeleted events in a range. The record stays valid if the map changes meanwhile, because events never
    /// move.
    /// </summary>
    public Task<EventPlacement> FindPlacementAsync(
        IdLocation location, long from, long to, CancellationToken cancellationToken) => router.RunAsync(
        topology =>
        {
            var current = location with
            {
                Topology = topology, Cluster = topology.Clusters[location.Topology.Clusters.IndexOf(location.Cluster)],
            };
            return EventPlacement.FindAsync(current, Math.Max(from, location.Record.DeletedTo + 1), to, isUrgent, cancellationToken);
        },
        cancellationToken);

    /// <summary>
    /// Reads the ID's record again. Returns null if the last writer has changed, or if events from <paramref name="from"/> on have been
    /// deleted or lost.
    /// </summary>
    public async Task<IdRecord?> ReadAgainAsync(IdLocation location, long from, CancellationToken cancellationToken)
    {
        var (_, cluster, _, latestRecord) = await FindAsync(location.Id, cancellationToken).AnyContext();

        // The ID has moved to another cluster and written there meanwhile. Its new record may not include the earlier deletes yet, so the
        // two records cannot be compared.
        if (cluster.Name != location.Cluster.Name && latestRecord.Head != location.Record.Head) return null;
        return HasSameEvents(location.Record, latestRecord, from) ? latestRecord : null;
    }

    /// <summary>
    /// Whether the snapshot that replaced the deleted events was deleted on purpose, rather than lost in a restore. That is certain if the
    /// snapshot was stored in the same cluster as the record, because a restore would have reverted both together.
    /// </summary>
    public async Task<bool> IsSnapshotDeletedAsync(IdLocation location, CancellationToken cancellationToken)
    {
        if (!location.Record.IsSnapshotColocated || !location.IsAtOwner) return false;
        var replacements = location.Cluster.Keys.Snapshots(location.Id, location.Record.DeletedTo);
        var found = await router.RunAsync(
            async topology =>
            {
                var owner = topology.GetOwner(location.Id);
                var reads = await owner.OpenReadsAsync(topology, isUrgent, cancellationToken).AnyContext();
                return owner.Name != location.Cluster.Name
                    || await reads.Reader.CountAsync(replacements, cancellationToken).AnyContext() > 0;
            },
            cancellationToken).AnyContext();
        return !found && await ReadAgainAsync(location, from: 0, cancellationToken).AnyContext() is not null;
    }

    /// <summary>
    /// Whether the ID's history is consistent with the event <paramref name="wanted"/>, which is identified by its sequence number and
    /// writer (a hash of the actor incarnation that wrote it). It reads the stored event only if the record alone cannot decide.
    /// </summary>
    public async Task<bool> HasAsync(IdLocation location, EventFingerprint wanted, CancellationToken cancellationToken)
    {
        // IsIn returns true or false if the record decides the question, and null if only the stored event can. Below, "!= false" therefore
        // means that a record does not contradict the event, and "== true" that it confirms the event.
        if (wanted.IsIn(location.Record) is { } known) return known;
        var placement = await FindPlacementAsync(location, wanted.SequenceNr, wanted.SequenceNr, cancellationToken).AnyContext();

        // A former owner's record has a delete that has not been copied to the new owner yet, so let that record decide.
        if (placement.UnmovedRecord is { } unmoved) return wanted.IsIn(unmoved) != false;
        if (placement.Problem is not null)
        {
            // The event's cluster does not have it. If it has just been deleted, the latest record knows its writer. Otherwise, accept it
            // only if it was the ID's last event in a former owner (Earlier.Head), and no writer was recorded to compare it with.
            var latestRecord = await ReadAgainAsync(location, wanted.SequenceNr + 1, cancellationToken).AnyContext();
            if (latestRecord?.DeletedTo == wanted.SequenceNr) return wanted.IsIn(latestRecord) == true;
            return location.Record.Earlier is { Writer: 0 } earlier && earlier.Head == wanted.SequenceNr;
        }

        var isFound = false;
        await foreach (var page in ReadAsync(location.Id, placement, cancellationToken).AnyContext())
        {
            if (page.Exists(wanted.Contradicts)) return false;
            isFound |= page.Count > 0;
        }

        if (isFound) return true;

        // A missing event is no contradiction. If it was deleted since the record was read, the new record identifies its writer.
        var latest = (await FindAsync(location.Id, cancellationToken).AnyContext()).Record;
        return !latest.IsErasing && wanted.IsIn(latest) != false;
    }

    /// <summary>
    /// Like <see cref="HasAsync"/>, but requires positive evidence. It returns false for a deleted event whose writer was not recorded.
    /// That is the case for some stored deletes, and after a delete up to a sequence number that no event had.
    /// </summary>
    public async Task<bool> ConfirmsAsync(IdLocation location, EventFingerprint wanted, CancellationToken cancellationToken)
    {
        var stored = location.Record;
        if (stored.DeletedTo < wanted.SequenceNr)
        {
            if (!await HasAsync(location, wanted, cancellationToken).AnyContext()) return false;
            stored = (await FindAsync(location.Id, cancellationToken).AnyContext()).Record;
            if (stored.DeletedTo < wanted.SequenceNr) return true;
        }

        // A deleted event can be confirmed only if it is the last deleted one, and its writer matches one in the record. A record from
        // below feature level 10 has no writers, and is trusted.
        return stored.DeletedTo == wanted.SequenceNr
            && (wanted.WriterHash == stored.DeletedWriter || wanted.WriterHash == stored.Writer
                || stored is { DeletedWriter: 0, Writer: 0 });
    }

    /// <summary>Returns the offset of an event within its cluster, or null if the event is deleted or corrupt.</summary>
    public async Task<long?> FindOffsetAsync(IdLocation location, long sequenceNr) =>
        await FindPlacementAsync(location, sequenceNr, sequenceNr, CancellationToken.None).AnyContext() is { Ranges: [var only] }
            ? await GetReader(only.Cluster).FindOffsetAsync(location.Id, sequenceNr).AnyContext()
            : null;

    private static bool HasSameEvents(IdRecord before, IdRecord latestRecord, long from)
    {
        var hasLostSome = latestRecord.IsErasing || latestRecord.Head < before.Head
            || (latestRecord.DeletedTo != before.DeletedTo && latestRecord.DeletedTo >= from);
        return !hasLostSome && latestRecord.Writer == before.Writer;
    }

    /// <summary>Returns the placement's problem if events are lost, or if a recovery's snapshot does not cover the deleted ones.</summary>
    private QuorumException? FindBlockingProblem(EventPlacement placement) =>
        placement.HasLoss || SnapshotAt < placement.LostTo ? placement.Problem : null;

    private EventReader GetReader(JournalClusterClient cluster) => new(new(cluster.GetStore(isUrgent)), router.Keys);
}
