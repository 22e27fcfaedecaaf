using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Exports;

/// <summary>Thrown when a line of an import file fails validation, before anything has been imported.</summary>
internal sealed class InvalidLineException(ExportItem item, string problem) : Exception(problem)
{
    public ExportItem Item => item;
}

/// <summary>One persistence ID's state in the journal, and a summary of its lines in the import file.</summary>
internal sealed class ImportedId(IdLocation location)
{
    /// <summary>The sequence number of the ID's last event in the file.</summary>
    private long _last;

    /// <summary>The sum of the checksums of the ID's events in the file.</summary>
    private long _checksum;

    /// <summary>Whether events are missing between two of the file's events, and the journal does not have them either.</summary>
    private bool _hasGap;

    public IdLocation Location => location;

    /// <summary>The highest sequence number in the journal. It rises during the import.</summary>
    public long Head { get; set; } = location.Record.Head;

    /// <summary>The writer hash (a hash that identifies the actor incarnation) of the journal's last event.</summary>
    public int WriterHash { get; set; } = location.Record.Writer;

    /// <summary>
    /// Whether the journal had no events for this ID, or only those from an earlier run of the same import. That run has recorded the
    /// file's highest sequence number as <c>ImportedTo</c>.
    /// </summary>
    public bool HasOnlyImportedEvents => location.Record.Head == 0 || location.Record.ImportedTo == Highest;

    /// <summary>The ID's trailer in the file, which describes its deleted events, or null.</summary>
    public ExportTrailer? Trailer { get; set; }

    /// <summary>The ID's first event in the file, without its payload.</summary>
    public ExportedEvent? First { get; set; }

    /// <summary>
    /// The writer hash of the file's event whose sequence number is <see cref="Head"/>, or zero if the file has no such event.
    /// </summary>
    public int WriterHashAtHead { get; set; }

    /// <summary>The last event up to which the file continues the journal without a gap.</summary>
    public long ContinuedTo { get; set; } = location.Record.Head;

    /// <summary>The tags of the file's events that the journal lacks, and null if there are any such events.</summary>
    public HashSet<string?> NewTags => field ??= [];

    /// <summary>Whether an earlier run of the same import has begun this ID, and so has already dealt with the projections.</summary>
    public bool IsResumed => location.Record.Head < Highest && location.Record.ImportedTo == Highest;

    /// <summary>Whether the ID is new to the journal, and its first events are missing.</summary>
    public bool LacksFirstEvents => location.Record.Head == 0 && MissingTo > 0;

    /// <summary>The sequence numbers of the ID's snapshots in the file.</summary>
    public List<long> Snapshots => field ??= [];

    /// <summary>The sequence number of the last deleted event according to the trailer, or zero.</summary>
    public long DeletedTo => Trailer?.Deleted.SequenceNr ?? 0;

    /// <summary>The ID's highest sequence number according to the file, even if that event is deleted.</summary>
    public long Highest => Math.Max(_last, DeletedTo);

    /// <summary>Whether the operator has edited the ID's events in the file, so that they no longer match the trailer's checksum.</summary>
    public bool IsEdited => Trailer is not null && Trailer.Checksum != _checksum;

    /// <summary>
    /// Whether the ID has a gap between two events, or lacks its first events (up to <see cref="MissingTo"/>) although neither the journal
    /// nor a snapshot in the file covers them.
    /// </summary>
    public bool IsIncomplete => _hasGap || (MissingTo > location.Record.Head && !Snapshots.Exists(number => number >= MissingTo));

    /// <summary>The sequence number up to which the file lacks the ID's first events, or zero.</summary>
    private long MissingTo => Math.Max(DeletedTo, First?.Event.SequenceNr - 1 ?? 0);

    /// <summary>
    /// Whether to import the snapshot with this sequence number. An actor that recovers from a snapshot skips the earlier events, and would
    /// not see edits to them. An edited ID therefore gets only the oldest snapshot that covers its deleted events, or none if no events are
    /// deleted.
    /// </summary>
    public bool ShouldImportSnapshot(long snapshot) =>
        !IsEdited || (DeletedTo > 0 && snapshot == Snapshots.Where(number => number >= DeletedTo).DefaultIfEmpty(-1).Min());

    /// <summary>Adds the ID's next line of the file to this summary.</summary>
    public void Add(ExportItem item)
    {
        switch (item)
        {
            case ExportedEvent { Event.SequenceNr: var number } exported:
                const string Rule = "List the events of a persistence ID in order, and each only once";
                if (number <= _last) throw new InvalidLineException(item, $"follows event {_last}. {Rule}");
                _hasGap |= First is not null && number - 1 > Math.Max(_last, Head);
                First ??= exported with { Found = exported.Found with { Event = exported.Event with { Payload = default } } };
                _last = number;
                if (number > Head) NewTags.UnionWith([.. exported.Event.Tags, null]);
                if (number == ContinuedTo + 1) ContinuedTo = number;
                if (number == Head) WriterHashAtHead = exported.Event.WriterHash;
                _checksum += exported.Checksum;
                break;
            case ExportedSnapshot snapshot:
                Snapshots.Add(snapshot.SequenceNr);
                break;
            case ExportTrailer trailer:
                Trailer = trailer;
                break;
            case ExportedLoss loss:
                throw new InvalidLineException(item, $"has lost events: {loss.Problem}. Add them, and remove this line");
        }
    }
}

/// <summary>
/// The validation pass of <see cref="JournalImport"/>: compares the whole file with the journal before anything is stored. Each persistence
/// ID's events must be in order, must equal those that are already stored, and must continue the stored history.
/// </summary>
internal sealed class ImportValidator(MultiClusterEventReader reader)
{
    public Dictionary<string, ImportedId> Ids { get; } = [];

    /// <summary>Validates the next page of lines.</summary>
    /// <exception cref="InvalidLineException">A line cannot be stored.</exception>
    public async Task AddAsync(List<ExportItem> page, CancellationToken cancellationToken)
    {
        var unknown = page.Select(item => item.PersistenceId).Distinct().Where(id => !Ids.ContainsKey(id)).ToList();
        var locations = await Task.WhenAll(unknown.Select(id => reader.FindAsync(KeyName.Of(id), cancellationToken))).AnyContext();
        foreach (var (id, location) in unknown.Zip(locations))
        {
            if (location.Record.IsErasing)
                throw new InvalidLineException(page.Find(item => item.PersistenceId == id)!, "is being erased. Finish that first");
            Ids[id] = new(location);
        }

        foreach (var item in page) Ids[item.PersistenceId].Add(item);
        var known = page.OfType<ExportedEvent>().Where(exported => exported.Event.SequenceNr <= Ids[exported.PersistenceId].Head);
        var comparing = known.GroupBy(exported => exported.PersistenceId).Select(events => CompareAsync([.. events], cancellationToken));
        await Task.WhenAll(comparing).AnyContext();
    }

    /// <summary>Runs the checks that need the whole file.</summary>
    /// <exception cref="InvalidLineException">The file's events for a persistence ID do not continue its stored events.</exception>
    public async Task FinishAsync(CancellationToken cancellationToken)
    {
        foreach (var id in Ids.Values.Where(id => id.Head > 0 && id.Highest > id.Head))
        {
            var line = (ExportItem?)id.First ?? id.Trailer!;

            // The file starts at its first event or, without events, after the deleted ones. The journal must reach that point.
            if ((id.First?.Event.SequenceNr - 1 ?? id.DeletedTo) > id.Head)
            {
                throw new InvalidLineException(
                    line, $"would leave a gap, because the journal ends at event {id.Head}. Import the earlier events too");
            }

            // The file lacks later events, because they were deleted while the export ran. The file's snapshot could replace them only if
            // the ID were new to the journal.
            if (id.ContinuedTo < id.DeletedTo)
            {
                throw new InvalidLineException(
                    id.Trailer!, $"would leave a gap, because the file lacks the deleted event {id.ContinuedTo + 1}. Erase the ID first");
            }

            if (!id.HasOnlyImportedEvents && !await ContinuesAsync(id, cancellationToken).AnyContext())
                throw new InvalidLineException(line, "does not continue the events in the journal. Export those, and erase the ID first");
        }
    }

    /// <summary>
    /// Whether the file has the same writer as the journal for the journal's last event. If the file does not name that writer (zero), it
    /// is trusted only if it has no trailer, and thus merely adds later events.
    /// </summary>
    private async Task<bool> ContinuesAsync(ImportedId id, CancellationToken cancellationToken)
    {
        var writer = id.WriterHashAtHead == 0 && id.DeletedTo == id.Head ? id.Trailer!.Deleted.WriterHash : id.WriterHashAtHead;
        if (writer == 0) return id.Trailer is null;
        return await reader.ConfirmsAsync(id.Location, new(id.Head, writer), cancellationToken).AnyContext();
    }

    private static bool AreEqual(StoredEvent left, StoredEvent right) => left.Timestamp == right.Timestamp
        && left.HasSameMetadata(right) && left.Payload.Bytes.AsSpan().SequenceEqual(right.Payload.Bytes);

    private async Task CompareAsync(List<ExportedEvent> events, CancellationToken cancellationToken)
    {
        var wanted = events.ToDictionary(exported => exported.Event.SequenceNr);
        var id = KeyName.Of(events[0].PersistenceId);
        var pages = reader.ReadAsync(id, events[0].Event.SequenceNr, events[^1].Event.SequenceNr, cancellationToken);
        await foreach (var stored in pages.SelectMany(page => page).AnyContext())
        {
            if (wanted.TryGetValue(stored.SequenceNr, out var fromFile) && !AreEqual(stored, fromFile.Event))
                throw new InvalidLineException(fromFile, "differs from the one in the journal. Export its events, and erase the ID first");
        }
    }
}
