using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Replays a persistent actor's events after its snapshot, and verifies that together they form a state that the persistence ID really had.
/// </summary>
/// <remarks>
/// An erasure, a restore from backup or an unfinished import can leave a snapshot and events that do not belong together. The recovery
/// therefore fails if the snapshot that replaced deleted events is missing, if the snapshot's last event differs from the stored one, or if
/// the ID's <c>IdRecord</c> shows that its history changed during the replay.
/// </remarks>
internal sealed class IdRecovery(MultiClusterEventReader reader, IdLocation location, Incarnation actor)
{
    /// <summary>The snapshot's last event, while the replay still has to compare it with the stored event.</summary>
    private EventFingerprint? _unverifiedLastEvent;

    public long HighestSequenceNr => location.Record.Head;

    /// <summary>
    /// Reads the persistence ID's record, and checks the snapshot against it. The actor must already have loaded its snapshot.
    /// </summary>
    public static async Task<IdRecovery> BeginAsync(JournalRouter router, Incarnation actor, CancellationToken cancellationToken)
    {
        var reader = new MultiClusterEventReader(router, isUrgent: true) { SnapshotAt = actor.Snapshot?.SequenceNr ?? 0 };
        var location = (await reader.FindAsync(KeyName.Of(actor.PersistenceId), cancellationToken).AnyContext()).RequireNotErasing();
        var recovery = new IdRecovery(reader, location, actor);
        await recovery.CheckSnapshotAsync(cancellationToken).AnyContext();
        actor.OnRecovering(router, location.Record);
        if (actor.Snapshot?.LastEvent is { } lastEvent) actor.OnReplayed(lastEvent);
        return recovery;
    }

    /// <summary>
    /// Returns the events between two inclusive sequence numbers. The enumeration can still fail after the last page, when the final checks
    /// run.
    /// </summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReplayAsync(
        long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var record = location.Record;

        // Start early enough to see the snapshot's last event, but after the deleted events.
        var start = Math.Max(Math.Min(from, _unverifiedLastEvent?.SequenceNr ?? from), record.DeletedTo + 1);
        var first = Math.Max(start, from);

        // "start" is the first event to read, "first" is the first one to return, and "last" is the one that was returned last.
        var last = new EventFingerprint(first - 1, WriterHash: 0);
        var lacksStart = false;
        var hasGap = false;
        await foreach (var page in reader.ReadAsync(location, start, to, cancellationToken).AnyContext())
        {
            if (_unverifiedLastEvent is { } lastEvent && page.Exists(lastEvent.Contradicts))
                throw RecordErrors.ForeignSnapshot(lastEvent.SequenceNr);
            if (page.Exists(stored => stored.SequenceNr == _unverifiedLastEvent?.SequenceNr)) _unverifiedLastEvent = null;
            page.RemoveAll(stored => stored.SequenceNr < from);
            foreach (var stored in page)
            {
                lacksStart |= last.SequenceNr < first && stored.SequenceNr > first;
                hasGap |= stored.SequenceNr != last.SequenceNr + 1;
                last = new(stored.SequenceNr, stored.WriterHash);
            }

            yield return page;
        }

        if (first > to) yield break;

        // Read the record again to check that the history has not changed during the replay, unless the events prove that by themselves.
        // They do if they have no gap and, when the replay reaches the ID's last event, that event has the writer that the record names.
        var isVerified = !hasGap && last.SequenceNr == to && (to < record.Head || record.Writer == last.WriterHash);
        if (!isVerified || _unverifiedLastEvent is not null)
        {
            var currentRecord = await reader.ReadAgainAsync(location, first, cancellationToken).AnyContext()
                ?? throw RecordErrors.Changed();
            if (_unverifiedLastEvent?.IsIn(currentRecord) == false)
                throw RecordErrors.ForeignSnapshot(_unverifiedLastEvent.Value.SequenceNr);
        }

        if (lacksStart || last.SequenceNr < first) await CheckDeleteMarkersAsync(first, cancellationToken).AnyContext();
        actor.OnReplayed(last);
    }

    /// <inheritdoc cref="MultiClusterEventReader.FindOffsetAsync"/>
    public Task<long?> FindOffsetAsync(long sequenceNr) => reader.FindOffsetAsync(location, sequenceNr);

    private async Task CheckSnapshotAsync(CancellationToken cancellationToken)
    {
        var record = location.Record;
        var snapshot = actor.Snapshot;
        if (record.Head < record.ImportedTo) throw RecordErrors.Importing(record);
        var lacksSnapshot = record.NeedsSnapshot && actor.HasRequestedSnapshot && (snapshot?.SequenceNr ?? 0) < record.DeletedTo;
        if (lacksSnapshot && !await reader.IsSnapshotDeletedAsync(location, cancellationToken).AnyContext())
            throw RecordErrors.MissingSnapshot(
                record.DeletedTo, location.Topology.Map is null ? null : location.Topology.GetOwner(location.Id).Name);
        var snapshotAt = snapshot?.SequenceNr ?? 0;

        // If the ID has moved between clusters, check that no restore has lost the snapshot that replaced its deleted events.
        var loss = await DeleteMarkers.FindMovedLossAsync(location, snapshotAt, actor.SnapshotTopology, cancellationToken).AnyContext();
        if (loss is not null) throw loss;

        // A snapshot whose last writer is unknown fits any history, so check that no erasure has removed the snapshot since it was loaded.
        if (snapshot is { LastEvent: null or { WriterHash: 0 } } && record.Head > 0
            && !await snapshot.ExistsAsync(location.Id, isUrgent: true, cancellationToken).AnyContext())
            throw RecordErrors.Changed();
        if (snapshot?.LastEvent is not { } lastEvent) return;

        // The application has switched to a new journal, but has kept its snapshot store.
        if (record.Head == 0 && snapshot.Journal != location.Cluster.Keys.Prefix) return;

        // IsIn returns null if only the stored event can confirm the snapshot's last event. The
        // replay can compare the event without an extra request if later events are replayed anyway, and if the event is in the same
        // cluster as the record (after Earlier.Head, the last event in earlier clusters).
        var isReplayed = snapshot.SequenceNr < record.Head && lastEvent.SequenceNr > (record.Earlier?.Head ?? 0);
        if (lastEvent.IsIn(record) is null && isReplayed) _unverifiedLastEvent = lastEvent;
        else if (!await reader.HasAsync(location, lastEvent, cancellationToken).AnyContext())
            throw RecordErrors.ForeignSnapshot(snapshot.SequenceNr);
    }

    /// <summary>
    /// Checks for a lost snapshot when the first events are missing although the record does not list them as deleted. Below feature level
    /// 10, a delete in a former owner left a marker key instead of updating the record, which reveals whether the replacing snapshot was
    /// lost.
    /// </summary>
    private async Task CheckDeleteMarkersAsync(long start, CancellationToken cancellationToken)
    {
        var placement = await reader.FindPlacementAsync(location, start, start, cancellationToken).AnyContext();
        if (placement.Ranges is not [var oldest] || oldest.Cluster.Name == location.Topology.GetOwner(location.Id).Name) return;
        if (await DeleteMarkers.FindLossAsync(location, actor.SnapshotTopology, cancellationToken).AnyContext() is { } loss) throw loss;
    }
}
