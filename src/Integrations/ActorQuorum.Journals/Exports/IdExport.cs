using System.Collections.Concurrent;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Exports;

/// <summary>
/// The part of a <see cref="JournalExport"/> for one persistence ID. It remembers what has been exported of the ID, and exports the rest.
/// If the ID cannot be recovered, it adds the reason to <c>problems</c>.
/// </summary>
internal sealed class IdExport(
    JournalRouter router, MultiClusterSnapshots snapshots, ConcurrentDictionary<string, string> problems, string persistenceId,
    CancellationToken cancellationToken)
{
    private const int MaxAttempts = 10;

    /// <summary>Which cluster holds which of the ID's sequence numbers. Null if the scan of all events has not seen the ID.</summary>
    private List<(int Cluster, long First, long Last)>? _clusterRanges;

    /// <summary>The first exported event. Its sequence number is zero if there is none.</summary>
    private EventFingerprint _first;

    private EventFingerprint _last;

    /// <summary>
    /// The last event that the exported snapshots include. If all events are deleted, it is the only way to detect that the ID was erased
    /// and reused.
    /// </summary>
    private EventFingerprint _lastEventInSnapshots;

    private long _checksum;

    /// <summary>Whether a listed snapshot was deleted or replaced before it could be read.</summary>
    private bool _hasMissedSnapshot;

    /// <summary>Whether a snapshot was skipped because it is newer than the record that was read.</summary>
    private bool _hasNewerSnapshot;

    private MultiClusterEventReader Reader => new(router, isUrgent: false);

    private List<long> ExportedSnapshots => field ??= [];

    /// <summary>
    /// The highest sequence number of an exported snapshot, or -1 if there is none. Zero is a valid number for a snapshot.
    /// </summary>
    private long NewestSnapshot => ExportedSnapshots.DefaultIfEmpty(-1).Max();

    /// <summary>
    /// Determines which cluster holds which of the ID's sequence numbers, because a restored cluster's index can list events that are no
    /// longer part of the ID's history.
    /// </summary>
    public async Task BeginAsync()
    {
        var location = await FindAsync().AnyContext();
        var placement = await Reader.FindPlacementAsync(location, 1, location.Record.Head, cancellationToken).AnyContext();
        _clusterRanges = placement.Ranges.ConvertAll(
            range => (router.Topology!.Map?.Find(range.Cluster.Name) ?? 0, range.First, range.Last));
    }

    public bool ShouldExport(FoundEvent found) => found.Event.SequenceNr > _last.SequenceNr && _clusterRanges!.Exists(range =>
        range.Cluster == found.ClusterIndex && found.Event.SequenceNr >= range.First && found.Event.SequenceNr <= range.Last);

    public ExportedEvent Add(FoundEvent found)
    {
        var exported = new ExportedEvent(found);
        _last = new(found.Event.SequenceNr, found.Event.WriterHash);
        if (_first.SequenceNr == 0) _first = _last;
        _checksum += exported.Checksum;
        return exported;
    }

    /// <summary>
    /// Exports the rest of the persistence ID. If its actor deletes events or snapshots meanwhile, the reads start again after the last
    /// exported event.
    /// </summary>
    public async IAsyncEnumerable<ExportItem> FinishAsync()
    {
        var location = await FindAsync().AnyContext();
        for (var attempt = 1; ; attempt++)
        {
            var record = location.Record;

            // Check that everything exported so far still belongs to the ID. An event's writer is a hash of the actor incarnation that
            // wrote it, so it differs after an erasure or a restore.
            var isSameHistory = await Reader.HasAsync(location, _last, cancellationToken).AnyContext();

            // If the ID was erased and reused during the scan, the first and last exported events can be from different histories.
            if (isSameHistory && _first.WriterHash != _last.WriterHash)
                isSameHistory = await Reader.HasAsync(location, _first, cancellationToken).AnyContext();
            if (isSameHistory)
                isSameHistory = await Reader.HasAsync(location, _lastEventInSnapshots, cancellationToken).AnyContext();

            var placement = await Reader.FindPlacementAsync(location, 1, record.Head, cancellationToken).AnyContext();
            if ((!isSameHistory && !placement.HasLoss) || attempt > MaxAttempts) throw Fail(RecordErrors.Changed());
            await foreach (var page in Reader.ReadAsync(location.Id, After(placement, _last.SequenceNr), cancellationToken).AnyContext())
                foreach (var stored in page)
                    yield return Add(new(FoundEvent.NoOffset, persistenceId, stored));
            await foreach (var snapshot in ReadSnapshotsAsync(location).AnyContext()) yield return snapshot;

            if (await HasReappearedAsync(location, placement, GetMissingTo(record)).AnyContext()) throw Fail(RecordErrors.Changed());

            // Read the record again to see what has changed during the reads.
            var later = await FindAsync().AnyContext();
            var wasRecreated = later.Cluster.Name == location.Cluster.Name && record.Head > 0 && later.Record.CreatedAt != record.CreatedAt;

            // Create revisions of different clusters are not comparable. If the ID has moved to another cluster, an erasure is instead
            // assumed when the record's writer has changed, and the last exported event is not from the original record's writer either.
            var hasDifferentLastWriter = later.Cluster != location.Cluster && later.Record.Writer != record.Writer
                && _last.SequenceNr == record.Head && _last.WriterHash != record.Writer && record.Writer != 0;
            if (wasRecreated || hasDifferentLastWriter || later.Record.Head < record.Head) throw Fail(RecordErrors.Changed());

            // The record says that a snapshot replaces the deleted events, but none was exported. That is fine if the snapshot was deleted
            // on purpose.
            var lacksSnapshot = record.NeedsSnapshot && NewestSnapshot < record.DeletedTo;
            if (lacksSnapshot && await Reader.IsSnapshotDeletedAsync(location, cancellationToken).AnyContext())
            {
                lacksSnapshot = false;
                record = record with { NeedsSnapshot = false };
            }

            // Decide whether to read the ID again. That is necessary if it has moved, if more events were deleted, or if a missing snapshot
            // may exist by now. It is also necessary if no snapshot was exported because the actor kept replacing them, since a snapshot
            // can hold state that no event has.
            var isReplacingSnapshots = _hasMissedSnapshot || (_hasNewerSnapshot && later.Record != record);
            var mayHaveSnapshot = later.Record != record || (_hasMissedSnapshot && attempt < MaxAttempts);
            var hasMoved = later.Cluster.Name != location.Cluster.Name;
            var isOutdated = hasMoved || later.Record.DeletedTo != record.DeletedTo || (lacksSnapshot && mayHaveSnapshot);
            location = later;
            var lacksAllSnapshots = isReplacingSnapshots && ExportedSnapshots.Count == 0;
            if (isOutdated || (lacksAllSnapshots && attempt < MaxAttempts)) continue;
            if (lacksAllSnapshots)
                problems[persistenceId] = "its snapshots are incomplete, or keep changing. Stop its actor, and export it again";

            // The ID's reads are final. Check for a lost snapshot, and write the trailer.
            if (placement.Problem is null && await FindLossAsync(location, record).AnyContext() is { } loss)
                placement = new(placement.Ranges, GetMissingTo(record), loss);
            if (CreateTrailer(record, placement) is { } last) yield return last;
            yield break;
        }
    }

    private static EventPlacement After(EventPlacement placement, long sequenceNr) => placement with
    {
        Ranges = placement.Ranges.ConvertAll(range => range with { First = Math.Max(range.First, sequenceNr + 1) }),
    };

    private QuorumException Fail(QuorumException cause) => new(cause.Error, $"'{persistenceId}': {cause.Message}");

    private async Task<IdLocation> FindAsync()
    {
        var location = await Reader.FindAsync(KeyName.Of(persistenceId), cancellationToken).AnyContext();
        if (location.Record.Head < location.Record.ImportedTo) throw Fail(RecordErrors.Importing(location.Record));
        return location.Record.IsErasing ? throw Fail(RecordErrors.Erasing()) : location;
    }

    /// <summary>
    /// Returns an error if a restore has lost the snapshot that replaced the missing events, and otherwise null. The evidence is the marker
    /// that a delete leaves in a cluster that formerly owned the ID. The first branch handles missing events that the record does not know
    /// as deleted, and the second handles deletes that were copied into the record when the ID moved.
    /// </summary>
    private Task<QuorumException?> FindLossAsync(IdLocation location, IdRecord record) =>
        GetMissingTo(record) > Math.Max(record.DeletedTo, NewestSnapshot)
            ? DeleteMarkers.FindLossAsync(location, snapshots.Router.Topology, cancellationToken)
            : DeleteMarkers.FindMovedLossAsync(location, Math.Max(NewestSnapshot, 0), snapshots.Router.Topology, cancellationToken);

    /// <summary>
    /// Whether an event that the scan found deleted exists again. A restore can bring the event back, and lose the snapshot that replaced
    /// it.
    /// </summary>
    private async Task<bool> HasReappearedAsync(IdLocation location, EventPlacement placement, long sequenceNr)
    {
        if (sequenceNr <= location.Record.DeletedTo) return false;
        var holders = placement.Ranges.Where(range => range.First <= sequenceNr && sequenceNr <= range.Last);
        var only = placement with { Ranges = [.. holders.Select(range => range with { First = sequenceNr, Last = sequenceNr })] };
        return await Reader.ReadAsync(location.Id, only, cancellationToken).SelectMany(page => page).AnyAsync(cancellationToken)
            .AnyContext();
    }

    /// <summary>Returns the trailer of the persistence ID, which describes its deleted or lost events, or null if it needs none.</summary>
    private ExportItem? CreateTrailer(IdRecord record, EventPlacement placement)
    {
        // An earlier cluster has lost events. If an exported snapshot covers them, export them as deleted, and otherwise as lost.
        if (placement.Problem is { } problem)
        {
            var unavailableTo = Math.Max(placement.LostTo, GetMissingTo(record));
            if (NewestSnapshot >= placement.LostTo)
                return new ExportTrailer(persistenceId, new(unavailableTo, WriterHash: 0), NewestSnapshot >= unavailableTo, _checksum);
            return new ExportedLoss(persistenceId, problems[persistenceId] = problem.Message);
        }

        if (record.NeedsSnapshot && NewestSnapshot < record.DeletedTo)
            problems[persistenceId] = RecordErrors.MissingSnapshot(record.DeletedTo).Message;

        // A delete from below feature level 10 is not noted in the record.
        var missingTo = GetMissingTo(record);
        if (missingTo > record.DeletedTo)
            return new ExportTrailer(persistenceId, new(missingTo, 0), NewestSnapshot >= missingTo, _checksum);
        if (record.DeletedTo == 0 && ExportedSnapshots.Count == 0) return null;
        return new ExportTrailer(persistenceId, new(record.DeletedTo, record.DeletedWriter), record.NeedsSnapshot, _checksum);
    }

    /// <summary>
    /// Returns the snapshots that are not exported yet, except those that are newer than the record or belong to a different history.
    /// </summary>
    private async IAsyncEnumerable<ExportedSnapshot> ReadSnapshotsAsync(IdLocation location)
    {
        var listed = await snapshots.Router.RunAsync(
            topology => snapshots.ListMetadataAsync(topology, location.Id, SnapshotCriteria.All, cancellationToken), cancellationToken)
                .AnyContext();
        _hasMissedSnapshot = false;
        _hasNewerSnapshot = listed.Exists(snapshot => snapshot.Manifest.LastEvent?.SequenceNr > location.Record.Head);
        foreach (var snapshot in listed.Where(snapshot => !ExportedSnapshots.Contains(snapshot.SequenceNr)))
        {
            if (snapshot.Manifest.LastEvent is { } lastEvent && !await Reader.HasAsync(location, lastEvent, cancellationToken).AnyContext())
                continue;
            if (await snapshots.ReadWholeAsync(location.Id, snapshot, cancellationToken).AnyContext() is not { } whole)
            {
                _hasMissedSnapshot = true;
                continue;
            }

            ExportedSnapshots.Add(snapshot.SequenceNr);
            if (whole.LastEvent?.SequenceNr > _lastEventInSnapshots.SequenceNr)
                _lastEventInSnapshots = whole.LastEvent.Value;
            yield return new(persistenceId, snapshot.SequenceNr, whole);
        }
    }

    /// <summary>
    /// Returns the sequence number up to which the export lacks events. That is normally the number before the first exported event. It is
    /// the ID's highest number if no event was exported, or if the last events are missing and a snapshot covers them. The result can
    /// exceed the record's <c>DeletedTo</c>, because a restore can bring back a record from before a delete.
    /// </summary>
    private long GetMissingTo(IdRecord record) =>
        _first.SequenceNr == 0 || (_last.SequenceNr < record.Head && NewestSnapshot >= record.Head) ? record.Head : _first.SequenceNr - 1;
}
