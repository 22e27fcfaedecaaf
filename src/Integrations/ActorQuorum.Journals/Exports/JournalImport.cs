using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Exports;

/// <summary>
/// Implements <c>aq journal import</c>: adds the events and snapshots of an export file that the journal does not have yet, so an
/// interrupted import can simply be run again.
/// </summary>
/// <remarks>
/// It reads the file up to three times, and keeps a small state per persistence ID in memory:
/// <list type="number">
/// <item>Validate the whole file with <see cref="ImportValidator"/>.</item>
/// <item>Apply the operator's choice to the projections, with <see cref="ImportGuard"/>.</item>
/// <item>Give each new ID a record with the sequence number that the import must reach, so that its actor cannot recover from a partial
/// import.</item>
/// <item>Write the events, and then the snapshots.</item>
/// </list>
/// </remarks>
/// <param name="router">The journal.</param>
/// <param name="snapshots">The journal's snapshot store.</param>
/// <param name="read">Reads the file from its start.</param>
internal sealed class JournalImport(JournalRouter router, MultiClusterSnapshots snapshots, Func<IEnumerable<ExportItem>> read)
{
    private const int PageItems = 500;
    private const int PageBytes = 4 << 20;
    private const int OverheadBytes = 500;
    private const int MaxConcurrentIds = 64;

    private readonly MultiClusterEventReader _reader = new(router, isUrgent: false) { ToleratesHoles = true };

    /// <summary>
    /// A random writer hash for the imported events, so that an actor that has kept running cannot mistake edited events for its
    /// own.
    /// </summary>
    private readonly int _writerHash = (int)(Scheduler.NewId() | 1);

    private Dictionary<string, ImportedId> _ids = [];

    /// <summary>The name of the file, for error messages.</summary>
    public string Source { get; init; } = "the file";

    public long Imported { get; private set; }

    /// <summary>The number of events that were skipped because the journal already has them, or has deleted them.</summary>
    public long Skipped { get; private set; }

    public long Snapshots { get; private set; }

    /// <summary>
    /// The persistence IDs with a gap between two events, or whose first events are missing without a snapshot that replaces them.
    /// </summary>
    public List<string> IncompleteIds { get; } = [];

    /// <summary>The operator's choice for the projections that have read the journal.</summary>
    public ProjectionsOnImport Choice { get; init; }

    public ImportGuard Projections => field ??= new(
        router, Choice,
        "If the events are new to them, pass `--projections deliver`. Otherwise pass `--projections stop`, and rebuild them");

    /// <summary>The persistence IDs that have snapshots, and whose events were edited in the file.</summary>
    public IEnumerable<string> EditedIds => _ids.Where(id => id.Value.IsEdited && id.Value.Snapshots.Count > 0).Select(id => id.Key);

    /// <summary>Validates and imports the file.</summary>
    /// <exception cref="InvalidLineException">A line is invalid, and nothing was stored.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var validator = new ImportValidator(_reader);
        var events = 0L;
        foreach (var page in ReadPages())
        {
            await validator.AddAsync(page, cancellationToken).AnyContext();
            events += page.Count(item => item is ExportedEvent);
        }

        await validator.FinishAsync(cancellationToken).AnyContext();
        _ids = validator.Ids;

        await ApplyChoiceAsync(cancellationToken).AnyContext();
        var newIds = _ids.Where(id => id.Value.Head == 0 && (id.Value.Highest > 0 || id.Value.Location.Record.AwaitsRepair)).ToList();

        // The new IDs' slices may still be moving between clusters. Finish copying their records to the new owner, so that no
        // late copy of an old record can arrive during the import. One call covers all moved slices of a cluster, so pick one ID per
        // cluster. More than one owner means that the ID's slice has moved.
        foreach (var location in newIds.Select(id => id.Value.Location)
            .DistinctBy(location => (location.Cluster, location.Topology.GetOwnerHistory(location.Id).Count > 1)))
            await new IdRecordMover(router).CompleteMovesToOwnerAsync(location.Id, cancellationToken).AnyContext();
        foreach (var ids in newIds.Chunk(MaxConcurrentIds))
            await Task.WhenAll(ids.Select(id => BeginAsync(id.Key, id.Value, cancellationToken))).AnyContext();
        IncompleteIds.AddRange(_ids.Where(id => id.Value.IsIncomplete).Select(id => id.Key));

        var writer = new MultiClusterWriter(router);
        foreach (var page in ReadPages()) await WriteEventsAsync(writer, [.. page.OfType<ExportedEvent>()], cancellationToken).AnyContext();
        if (Imported + Skipped != events) throw CreateFileChangedError();
        foreach (var page in _ids.Values.Any(id => id.Snapshots.Count > 0) ? ReadPages() : [])
        {
            var ids = page.OfType<ExportedSnapshot>().GroupBy(snapshot => snapshot.PersistenceId);
            Snapshots += (await Task.WhenAll(ids.Select(snapshotsOfId => SaveAsync(snapshotsOfId, cancellationToken))).AnyContext()).Sum();
        }
    }

    private async Task ApplyChoiceAsync(CancellationToken cancellationToken)
    {
        // Every cluster lists all projections, so look for them in a cluster that the import writes to anyway. A journal without
        // projections can then import while its other clusters are down.
        var growing = _ids.Where(id => id.Value.Highest > id.Value.Head && !id.Value.IsResumed).ToList();
        if (growing.Count == 0) return;
        if (await ProjectionRegistration.ListNamesAsync(growing[0].Value.Location.Cluster, cancellationToken).AnyContext() is []) return;
        List<AddedEvents> added = [];
        foreach (var (persistenceId, id) in growing)
        {
            var repaired = id.Location.Record.AwaitsRepair
                ? await RepairErasure.ReadAsync(id.Location, cancellationToken).AnyContext()
                : null;
            added.Add(new(id.NewTags.Contains, id.LacksFirstEvents && !DeletedEvents.IsOfSharding(persistenceId), repaired));
        }

        await Projections.ApplyAsync(added, cancellationToken).AnyContext();
    }

    private QuorumException CreateFileChangedError() => new(QuorumError.Refused, $"{Source} has changed during the import. Run it again.");

    private static long EstimateSize(ExportItem item) => OverheadBytes + (3L * item.PersistenceId.Length) + item switch
    {
        ExportedEvent { Event: var stored } =>
            stored.Payload.Bytes.Length + (3L * (stored.Manifest.Length + stored.Payload.Manifest.Length))
            + stored.Tags.Sum(tag => KeyName.MaxBytes + (3L * tag.Length)),
        ExportedSnapshot snapshot => snapshot.Snapshot.Payload.Bytes.Length,
        _ => 0,
    };

    private IEnumerable<List<ExportItem>> ReadPages()
    {
        List<ExportItem> page = [];
        var sizeBytes = 0L;
        foreach (var item in read())
        {
            page.Add(item);
            sizeBytes += EstimateSize(item);
            if (page.Count < PageItems && sizeBytes < PageBytes) continue;
            yield return page;
            page = [];
            sizeBytes = 0;
        }

        yield return page;
    }

    /// <summary>Creates the record that marks a new persistence ID as being imported.</summary>
    private async Task BeginAsync(string persistenceId, ImportedId id, CancellationToken cancellationToken)
    {
        var name = KeyName.Of(persistenceId);
        var record = new IdRecord(Head: id.DeletedTo, _writerHash) { ImportedTo = id.Highest }
            .Delete(id.DeletedTo, id.Trailer?.Deleted.WriterHash ?? 0, id.Trailer?.NeedsSnapshot == true);
        var storeRecord = new StoreIdRecordStep(persistenceId, name, record, IsImport: true);
        var result = await router.RunAsync(
            topology => topology.GetOwner(name).ChangeAsync(storeRecord, cancellationToken), cancellationToken)
            .AnyContext();
        if (result == ChangeResult.Outdated)
            throw new QuorumException(QuorumError.Refused, $"'{persistenceId}' changed during the import. Stop its actor, and retry.");
        id.Head = record.Head;
        id.WriterHash = _writerHash;
    }

    private async Task WriteEventsAsync(MultiClusterWriter writer, List<ExportedEvent> page, CancellationToken cancellationToken)
    {
        OrderedDictionary<RecordWrite, ExportedEvent> writes = [];
        foreach (var exported in page)
        {
            if (!_ids.TryGetValue(exported.PersistenceId, out var id)) throw CreateFileChangedError();
            if (exported.Event.SequenceNr <= id.Head) continue;
            var write = new RecordWrite(exported.PersistenceId, id.Head, cancellationToken)
            {
                WriterHash = _writerHash, KnownWriterHash = id.WriterHash,
            };
            write.Add([exported.Event], EstimateSize(exported));
            writes.Add(write, exported);
            id.Head = exported.Event.SequenceNr;
            id.WriterHash = _writerHash;
        }

        await writer.WriteInOrderAsync(writes.Keys).AnyContext();
        if (writes.Keys.FirstOrDefault(write => write.Task.IsFaulted) is { Task.Exception.InnerException: { } cause } failed)
        {
            var problem = failed.ConflictingHead is null ? cause.Message.TrimEnd('.') : "the ID changed concurrently, so stop its actor";
            var error = (cause as QuorumException)?.Error ?? QuorumError.Refused;
            var remedy = error == QuorumError.TooLarge ? "Raise the nodes' limits.request-size, and run" : "Run";
            throw new QuorumException(
                error, $"{Source}, line {writes[failed].Line}: {problem}. Earlier events are imported. {remedy} the import again.", cause);
        }

        Imported += writes.Count;
        Skipped += page.Count - writes.Count;
    }

    /// <summary>
    /// Saves the snapshots of one persistence ID, and returns how many were stored. An ID that already had other events gets only the
    /// snapshots that match those events.
    /// </summary>
    private async Task<int> SaveAsync(IEnumerable<ExportedSnapshot> snapshotsOfId, CancellationToken cancellationToken)
    {
        var count = 0;
        foreach (var (persistenceId, sequenceNr, snapshot) in snapshotsOfId)
        {
            if (!_ids.TryGetValue(persistenceId, out var id)) throw CreateFileChangedError();
            var name = KeyName.Of(persistenceId);
            var location = await CheckAsync().AnyContext();

            // The snapshot's last event is confirmed if the journal has that event from the same writer.
            var isConfirmed = snapshot.LastEvent is { WriterHash: not 0 } lastEvent && lastEvent.SequenceNr >= Math.Max(
                1, location.Record.DeletedTo)
                && await _reader.ConfirmsAsync(location, lastEvent, cancellationToken).AnyContext();
            var same = SnapshotCriteria.All with { MinSequenceNr = sequenceNr, MaxSequenceNr = sequenceNr };
            var stored = await snapshots.Router.RunAsync(
                topology => snapshots.ListMetadataAsync(topology, name, same, cancellationToken), cancellationToken).AnyContext();
            var isStored = stored.Exists(listed => listed.Manifest.Timestamp == snapshot.Timestamp);

            // Skip a snapshot that is already stored, that would hide the operator's edits, or that is unconfirmed while the ID has events
            // from another source.
            if (isStored || !id.ShouldImportSnapshot(sequenceNr) || !(id.HasOnlyImportedEvents || isConfirmed)) continue;

            // All snapshots of an actor without events have sequence number zero, so an older one would overwrite its current state.
            var hasNewer = stored.Exists(listed => listed.Manifest.Timestamp > snapshot.Timestamp);
            if (sequenceNr == 0 && hasNewer)
            {
                throw new QuorumException(
                    QuorumError.Refused,
                    $"'{persistenceId}' has a newer snapshot than {Source}. Remove that line, or erase the ID. Then import again.");
            }

            if (hasNewer && !id.IsEdited) continue;

            // The ID already had events, possibly from an import of a different file with the same number of events. Skip a snapshot that
            // does not match them.
            if (!id.IsEdited && id.Location.Record.Head > 0 && snapshot.LastEvent is { } includedEvent
                && includedEvent.SequenceNr <= id.Highest
                && !await _reader.HasAsync(location, includedEvent, cancellationToken).AnyContext())
                continue;

            // A recovery rejects a snapshot whose last event differs from the stored one. Unless that event is confirmed, remove it if it
            // lies beyond the imported events, and clear its writer if the events were edited, so that the writer is not compared.
            var adjustedLastEvent = !isConfirmed && snapshot.LastEvent?.SequenceNr > id.Highest ? null : snapshot.LastEvent;
            if (id.IsEdited && !isConfirmed && adjustedLastEvent is { } editedEvent)
                adjustedLastEvent = editedEvent with { WriterHash = 0 };
            var manifest = snapshot with
            {
                LastEvent = adjustedLastEvent, Journal = router.Keys.Prefix, LongId = name.IsHashed ? persistenceId : "",
            };
            var saver = new SnapshotSaver(snapshots);
            await saver.SaveAsync(name, sequenceNr, manifest, actor: null, CheckAsync, cancellationToken).AnyContext();
            count++;

            // Throws if anything other than this import has changed the ID.
            async Task<IdLocation> CheckAsync()
            {
                var found = await _reader.FindAsync(name, cancellationToken).AnyContext();
                var record = found.Record;

                // The record must have the expected writer, an unknown writer (zero), or this import's target sequence number.
                var isSame = record.Writer == id.WriterHash || record.Writer == 0 || record.ImportedTo == id.Highest;
                return isSame && record.Head >= id.Head && !record.IsErasing ? found : throw RecordErrors.Changed();
            }
        }

        return count;
    }
}
