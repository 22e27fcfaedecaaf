using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Exports;

/// <summary>
/// Implements <c>aq journal export</c>: reads everything that the journal's actors would recover, while those actors keep running.
/// </summary>
/// <remarks>
/// The export is not taken at a single revision, so it makes each persistence ID consistent separately, keeping a small state per ID in
/// memory:
/// <list type="number">
/// <item>Export the events of all IDs in offset order.</item>
/// <item>Add the IDs that this scan has not seen, such as those with only snapshots.</item>
/// <item>For each ID, export the events written since the scan, its snapshots, and a trailer that describes its deleted events.</item>
/// <item>Read the ID's <see cref="IdRecord"/> again. Repeat the previous step if a concurrent delete or a
/// move to another cluster has interfered, and fail if an erasure or a restore has replaced the ID's history.</item>
/// </list>
/// </remarks>
internal sealed class JournalExport(JournalRouter router, MultiClusterSnapshots snapshots)
{
    private const int MaxConcurrentIds = 16;
    private const int MaxAttempts = 10;
    private const string UnknownIdMessage = "this is the SHA-256 hash of a long persistence ID whose text is not stored. Export it by name";

    private readonly MultiClusterEventReader _reader = new(router, isUrgent: false);
    private readonly Dictionary<string, IdProgress> _ids = [];

    /// <summary>
    /// The reason for each persistence ID that cannot be recovered, and therefore will not be recoverable after an import either.
    /// </summary>
    public ConcurrentDictionary<string, string> Problems { get; } = [];

    public async IAsyncEnumerable<ExportItem> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var queries = new MultiClusterQueries(router, IsLive: false);
        await foreach (var page in queries.ByTagAsync(null, JournalPosition.Start, cancellationToken).AnyContext())
        {
            List<FoundEvent> events = [.. page];
            var unseen = events.Select(found => found.PersistenceId).Distinct().Where(id => !_ids.ContainsKey(id)).ToList();
            foreach (var id in unseen) _ids[id] = new();
            await Task.WhenAll(unseen.Select(id => BeginAsync(id, _ids[id], cancellationToken))).AnyContext();
            foreach (var found in events.Where(found => _ids[found.PersistenceId].ShouldExport(found)))
                yield return _ids[found.PersistenceId].Add(found);
        }

        await foreach (var page in queries.PersistenceIdsAsync(cancellationToken).AnyContext())
            foreach (var id in page)
                _ids.TryAdd(id, new());
        await AddIdsWithoutEventsAsync().AnyContext();
        foreach (var ids in _ids.Chunk(MaxConcurrentIds))
        {
            var reading = ids.Select(id => FinishAsync(id.Key, id.Value, cancellationToken).ToListAsync(cancellationToken).AsTask());
            foreach (var item in (await Task.WhenAll(reading).AnyContext()).SelectMany(items => items)) yield return item;
        }
    }

    public IAsyncEnumerable<ExportItem> ReadIdAsync(string persistenceId, CancellationToken cancellationToken) =>
        FinishAsync(persistenceId, new(), cancellationToken);

    private static QuorumException Fail(string persistenceId, QuorumException cause) =>
        new(cause.Error, $"'{persistenceId}': {cause.Message}");

    private async Task AddIdsWithoutEventsAsync()
    {
        var hashed = _ids.Keys.Select(KeyName.Of).Where(id => id.IsHashed).Select(id => new Bytes(id.Memory)).ToHashSet();
        var ids = new MultiClusterBrowser(snapshots.Router).ListSnapshotIdsAsync()
            .Concat(new MultiClusterBrowser(router).ListMovedIdsAsync());
        await foreach (var id in ids.AnyContext())
        {
            if (id.IsHashed && hashed.Contains(new(id.Memory))) continue;
            if ((id.Text ?? await FindLongIdAsync(id).AnyContext()) is { } text) _ids.TryAdd(text, new());
            else Problems[Convert.ToHexStringLower(id.Span[1..])] = UnknownIdMessage;
        }
    }

    private async Task<string?> FindLongIdAsync(KeyName id)
    {
        var listed = await snapshots.Router.RunAsync(
            topology => snapshots.ListMetadataAsync(topology, id, SnapshotCriteria.All, default), default)
            .AnyContext();
        return listed.Select(snapshot => snapshot.Manifest.LongId).FirstOrDefault(text => text.Length > 0);
    }

    /// <summary>
    /// Determines which cluster holds which of the ID's sequence numbers, because a restored cluster's index can list events that are no
    /// longer part of the ID's history.
    /// </summary>
    private async Task BeginAsync(string persistenceId, IdProgress progress, CancellationToken cancellationToken)
    {
        var location = await FindAsync(persistenceId, cancellationToken).AnyContext();
        var placement = await _reader.FindPlacementAsync(location, 1, location.Record.Head, cancellationToken).AnyContext();
        progress.ClusterRanges = placement.Ranges.ConvertAll(
            range => (router.Topology!.Map?.Find(range.Cluster.Name) ?? 0, range.First, range.Last));
    }

    private async Task<IdLocation> FindAsync(string persistenceId, CancellationToken cancellationToken)
    {
        var location = await _reader.FindAsync(KeyName.Of(persistenceId), cancellationToken).AnyContext();
        if (location.Record.Head < location.Record.ImportedTo) throw Fail(persistenceId, RecordErrors.Importing(location.Record));
        return location.Record.IsErasing ? throw Fail(persistenceId, RecordErrors.Erasing()) : location;
    }

    /// <summary>
    /// Exports the rest of one persistence ID. If its actor deletes events or snapshots meanwhile, the reads start again after the last
    /// exported event.
    /// </summary>
    private async IAsyncEnumerable<ExportItem> FinishAsync(
        string persistenceId, IdProgress progress, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var location = await FindAsync(persistenceId, cancellationToken).AnyContext();
        for (var attempt = 1; ; attempt++)
        {
            var record = location.Record;

            // Check that everything exported so far still belongs to the ID. An event's writer is a hash of the actor incarnation that
            // wrote it, so it differs after an erasure or a restore.
            var isSameHistory = await _reader.HasAsync(location, progress.Last, cancellationToken).AnyContext();

            // If the ID was erased and reused during the scan, the first and last exported events can be from different histories.
            if (isSameHistory && progress.First.WriterHash != progress.Last.WriterHash)
                isSameHistory = await _reader.HasAsync(location, progress.First, cancellationToken).AnyContext();
            if (isSameHistory)
                isSameHistory = await _reader.HasAsync(location, progress.LastEventInSnapshots, cancellationToken).AnyContext();

            var placement = await _reader.FindPlacementAsync(location, 1, record.Head, cancellationToken).AnyContext();
            if ((!isSameHistory && !placement.HasLoss) || attempt > MaxAttempts) throw Fail(persistenceId, RecordErrors.Changed());
            await foreach (var page in _reader.ReadAsync(location.Id, After(placement, progress.Last.SequenceNr), cancellationToken)
                .AnyContext())
                foreach (var stored in page)
                    yield return progress.Add(new(FoundEvent.NoOffset, persistenceId, stored));
            await foreach (var snapshot in ReadSnapshotsAsync(persistenceId, location, progress, cancellationToken).AnyContext())
                yield return snapshot;

            if (await HasReappearedAsync(location, placement, progress.GetMissingTo(record), cancellationToken).AnyContext())
                throw Fail(persistenceId, RecordErrors.Changed());

            // Read the record again to see what has changed during the reads.
            var later = await FindAsync(persistenceId, cancellationToken).AnyContext();
            var wasRecreated = later.Cluster.Name == location.Cluster.Name && record.Head > 0 && later.Record.CreatedAt != record.CreatedAt;

            // Create revisions of different clusters are not comparable. If the ID has moved to another cluster, an erasure is instead
            // assumed when the record's writer has changed, and the last exported event is not from the original record's writer either.
            var hasDifferentLastWriter = later.Cluster != location.Cluster && later.Record.Writer != record.Writer
                && progress.Last.SequenceNr == record.Head && progress.Last.WriterHash != record.Writer && record.Writer != 0;
            if (wasRecreated || hasDifferentLastWriter || later.Record.Head < record.Head)
                throw Fail(persistenceId, RecordErrors.Changed());

            // The record says that a snapshot replaces the deleted events, but none was exported. That is fine if the snapshot was deleted
            // on purpose.
            var lacksSnapshot = record.NeedsSnapshot && progress.NewestSnapshot < record.DeletedTo;
            if (lacksSnapshot && await _reader.IsSnapshotDeletedAsync(location, cancellationToken).AnyContext())
            {
                lacksSnapshot = false;
                record = record with { NeedsSnapshot = false };
            }

            // Decide whether to read the ID again. That is necessary if it has moved, if more events were deleted, or if a missing snapshot
            // may exist by now. It is also necessary if no snapshot was exported because the actor kept replacing them, since a snapshot
            // can hold state that no event has.
            var isReplacingSnapshots = progress.HasMissedSnapshot || (progress.HasNewerSnapshot && later.Record != record);
            var mayHaveSnapshot = later.Record != record || (progress.HasMissedSnapshot && attempt < MaxAttempts);
            var hasMoved = later.Cluster.Name != location.Cluster.Name;
            var isOutdated = hasMoved || later.Record.DeletedTo != record.DeletedTo || (lacksSnapshot && mayHaveSnapshot);
            location = later;
            var lacksAllSnapshots = isReplacingSnapshots && progress.Snapshots.Count == 0;
            if (isOutdated || (lacksAllSnapshots && attempt < MaxAttempts)) continue;
            if (lacksAllSnapshots)
                Problems[persistenceId] = "its snapshots are incomplete, or keep changing. Stop its actor, and export it again";
            var missingTo = progress.GetMissingTo(record);

            // The ID's reads are final. Check for a lost snapshot, and write the trailer.
            if (placement.Problem is null && await FindLossAsync(location, record, progress, cancellationToken).AnyContext() is { } loss)
                placement = new(placement.Ranges, missingTo, loss);
            if (CreateTrailer(persistenceId, record, placement, progress) is { } last) yield return last;
            yield break;
        }
    }

    /// <summary>
    /// Returns an error if a restore has lost the snapshot that replaced the missing events, and otherwise null. The evidence is the marker
    /// that a delete leaves in a cluster that formerly owned the ID. The first branch handles missing events that the record does not know
    /// as deleted, and the second handles deletes that were copied into the record when the ID moved.
    /// </summary>
    private Task<QuorumException?> FindLossAsync(
        IdLocation location, IdRecord record, IdProgress progress, CancellationToken cancellationToken) =>
        progress.GetMissingTo(record) > Math.Max(record.DeletedTo, progress.NewestSnapshot)
            ? DeleteMarkers.FindLossAsync(location, snapshots.Router.Topology, cancellationToken)
            : DeleteMarkers.FindMovedLossAsync(
                location, Math.Max(progress.NewestSnapshot, 0), snapshots.Router.Topology, cancellationToken);

    /// <summary>
    /// Whether an event that the scan found deleted exists again. A restore can bring the event back, and lose the snapshot that replaced
    /// it.
    /// </summary>
    private async Task<bool> HasReappearedAsync(
        IdLocation location, EventPlacement placement, long sequenceNr, CancellationToken cancellationToken)
    {
        if (sequenceNr <= location.Record.DeletedTo) return false;
        var holders = placement.Ranges.Where(range => range.First <= sequenceNr && sequenceNr <= range.Last);
        var only = placement with { Ranges = [.. holders.Select(range => range with { First = sequenceNr, Last = sequenceNr })] };
        return await _reader.ReadAsync(location.Id, only, cancellationToken).SelectMany(page => page).AnyAsync(cancellationToken)
            .AnyContext();
    }

    private static EventPlacement After(EventPlacement placement, long sequenceNr) => placement with
    {
        Ranges = placement.Ranges.ConvertAll(range => range with { First = Math.Max(range.First, sequenceNr + 1) }),
    };

    /// <summary>Returns the trailer of a persistence ID, which describes its deleted or lost events, or null if it needs none.</summary>
    private ExportItem? CreateTrailer(string persistenceId, IdRecord record, EventPlacement placement, IdProgress progress)
    {
        // An earlier cluster has lost events. If an exported snapshot covers them, export them as deleted, and otherwise as lost.
        if (placement.Problem is { } problem)
        {
            var unavailableTo = Math.Max(placement.LostTo, progress.GetMissingTo(record));
            if (progress.NewestSnapshot >= placement.LostTo)
                return new ExportTrailer(
                    persistenceId, new(unavailableTo, WriterHash: 0), progress.NewestSnapshot >= unavailableTo, progress.Checksum);
            return new ExportedLoss(persistenceId, Problems[persistenceId] = problem.Message);
        }

        if (record.NeedsSnapshot && progress.NewestSnapshot < record.DeletedTo)
            Problems[persistenceId] = RecordErrors.MissingSnapshot(record.DeletedTo).Message;

        // A delete from below feature level 10 is not noted in the record.
        var missingTo = progress.GetMissingTo(record);
        if (missingTo > record.DeletedTo)
            return new ExportTrailer(persistenceId, new(missingTo, 0), progress.NewestSnapshot >= missingTo, progress.Checksum);
        if (record.DeletedTo == 0 && progress.Snapshots.Count == 0) return null;
        return new ExportTrailer(persistenceId, new(record.DeletedTo, record.DeletedWriter), record.NeedsSnapshot, progress.Checksum);
    }

    /// <summary>
    /// Returns the snapshots that are not exported yet, except those that are newer than the record or belong to a different history.
    /// </summary>
    private async IAsyncEnumerable<ExportedSnapshot> ReadSnapshotsAsync(
        string persistenceId, IdLocation location, IdProgress progress, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var listed = await snapshots.Router.RunAsync(
            topology => snapshots.ListMetadataAsync(topology, location.Id, SnapshotCriteria.All, cancellationToken), cancellationToken)
                .AnyContext();
        progress.HasMissedSnapshot = false;
        progress.HasNewerSnapshot = listed.Exists(snapshot => snapshot.Manifest.LastEvent?.SequenceNr > location.Record.Head);
        foreach (var snapshot in listed.Where(snapshot => !progress.Snapshots.Contains(snapshot.SequenceNr)))
        {
            if (snapshot.Manifest.LastEvent is { } lastEvent && !await _reader.HasAsync(
                location, lastEvent, cancellationToken).AnyContext())
                continue;
            if (await snapshots.ReadWholeAsync(location.Id, snapshot, cancellationToken).AnyContext() is not { } whole)
            {
                progress.HasMissedSnapshot = true;
                continue;
            }

            progress.Snapshots.Add(snapshot.SequenceNr);
            if (whole.LastEvent?.SequenceNr > progress.LastEventInSnapshots.SequenceNr)
                progress.LastEventInSnapshots = whole.LastEvent.Value;
            yield return new(persistenceId, snapshot.SequenceNr, whole);
        }
    }

    /// <summary>What has been exported of one persistence ID so far.</summary>
    private sealed class IdProgress
    {
        /// <summary>Which cluster holds which of the ID's sequence numbers. Null if the scan of all events has not seen the ID.</summary>
        public List<(int Cluster, long First, long Last)>? ClusterRanges { get; set; }

        /// <summary>The first exported event. Its sequence number is zero if there is none.</summary>
        public EventFingerprint First { get; private set; }

        public EventFingerprint Last { get; private set; }

        /// <summary>
        /// The last event that the exported snapshots include. If all events are deleted, it is the only way to detect that the ID was
        /// erased and reused.
        /// </summary>
        public EventFingerprint LastEventInSnapshots { get; set; }

        public long Checksum { get; private set; }

        public List<long> Snapshots => field ??= [];

        /// <summary>Whether a listed snapshot was deleted or replaced before it could be read.</summary>
        public bool HasMissedSnapshot { get; set; }

        /// <summary>Whether a snapshot was skipped because it is newer than the record that was read.</summary>
        public bool HasNewerSnapshot { get; set; }

        /// <summary>
        /// The highest sequence number of an exported snapshot, or -1 if there is none. Zero is a valid number for a snapshot.
        /// </summary>
        public long NewestSnapshot => Snapshots.DefaultIfEmpty(-1).Max();

        /// <summary>
        /// Returns the sequence number up to which the export lacks events. That is normally the number before the first exported event. It
        /// is the ID's highest number if no event was exported, or if the last events are missing and a snapshot covers them. The result
        /// can exceed the record's <c>DeletedTo</c>, because a restore can bring back a record from before a delete.
        /// </summary>
        public long GetMissingTo(IdRecord record) =>
            First.SequenceNr == 0 || (Last.SequenceNr < record.Head && NewestSnapshot >= record.Head) ? record.Head : First.SequenceNr - 1;

        public bool ShouldExport(FoundEvent found) => found.Event.SequenceNr > Last.SequenceNr && ClusterRanges!.Exists(range =>
            range.Cluster == found.ClusterIndex && found.Event.SequenceNr >= range.First && found.Event.SequenceNr <= range.Last);

        public ExportedEvent Add(FoundEvent found)
        {
            var exported = new ExportedEvent(found);
            Last = new(found.Event.SequenceNr, found.Event.WriterHash);
            if (First.SequenceNr == 0) First = Last;
            Checksum += exported.Checksum;
            return exported;
        }
    }
}
