using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Exports;

/// <summary>A line of an import's file cannot be stored. Nothing has been imported.</summary>
#pragma warning disable CA1032, CA1064 // Only the command catches it.
internal sealed class InvalidLineException(ExportItem item, string problem) : Exception(problem)
#pragma warning restore CA1032, CA1064
{
    public ExportItem Item => item;
}

/// <summary>The state of one id in the file and in the journal.</summary>
internal sealed class ImportedId(IdPlace place)
{
    public IdPlace Place => place;

    /// <summary>The highest stored sequence number. It rises during the import.</summary>
    public long Head { get; set; } = place.Record.Head;

    public int Writer { get; set; } = place.Record.Writer;

    /// <summary>Whether the journal had no events of the id, or only those of an earlier run of this import.</summary>
    public bool IsOwn => place.Record.Head == 0 || place.Record.ImportedTo == Highest;

    public ExportedRecord? Record { get; set; }

    public ExportedEvent? First { get; set; }

    public long Last { get; set; }

    /// <summary>The writer of the file's event that has the number of the last stored one, or zero.</summary>
    public int WriterAtHead { get; set; }

    public long Checksum { get; set; }

    /// <summary>The last event up to which the file continues the journal without a gap.</summary>
    public long ContinuedTo { get; set; } = place.Record.Head;

    public bool HasGap { get; set; }

    public List<long> Snapshots => field ??= [];

    public long DeletedTo => Record?.Deleted.SequenceNr ?? 0;

    public long Highest => Math.Max(Last, DeletedTo);

    public bool IsEdited => Record is not null && Record.Checksum != Checksum;

    /// <summary>A snapshot would hide the edits of earlier events. So an edited id keeps only the one that it cannot do without.</summary>
    public bool Keeps(long snapshot) =>
        !IsEdited || (DeletedTo > 0 && snapshot == Snapshots.Where(number => number >= DeletedTo).DefaultIfEmpty(-1).Min());
}

/// <summary>Compares a whole file with a journal, before an import stores anything.</summary>
internal sealed class ImportCheck(ChainReader reader)
{
    public Dictionary<string, ImportedId> Ids { get; } = [];

    /// <summary>The persistence IDs and tags of the events that the journal lacks. Every event also has the tag null.</summary>
    public HashSet<(string Id, string? Tag)> NewTags { get; } = [];

    /// <exception cref="InvalidLineException">A line cannot be stored.</exception>
    public async Task AddAsync(List<ExportItem> page, CancellationToken cancellationToken)
    {
        var unknown = page.Select(item => item.PersistenceId).Distinct().Where(id => !Ids.ContainsKey(id)).ToList();
        var places = await Task.WhenAll(unknown.Select(id => reader.FindAsync(KeyName.Of(id), cancellationToken))).AnyContext();
        foreach (var (id, place) in unknown.Zip(places))
        {
            if (place.Record.IsErasing)
                throw new InvalidLineException(page.Find(item => item.PersistenceId == id)!, "is being erased. Finish that first");
            Ids[id] = new(place);
        }

        foreach (var item in page) Add(item, Ids[item.PersistenceId]);
        var known = page.OfType<ExportedEvent>().Where(next => next.Event.SequenceNr <= Ids[next.PersistenceId].Head);
        var comparing = known.GroupBy(next => next.PersistenceId).Select(events => CompareAsync([.. events], cancellationToken));
        await Task.WhenAll(comparing).AnyContext();
    }

    /// <exception cref="InvalidLineException">The file does not continue an id where the journal ends it.</exception>
    public async Task FinishAsync(CancellationToken cancellationToken)
    {
        foreach (var id in Ids.Values.Where(id => id.Head > 0 && id.Highest > id.Head))
        {
            var line = (ExportItem?)id.First ?? id.Record!;
            if ((id.First?.Event.SequenceNr - 1 ?? id.DeletedTo) > id.Head)
            {
                throw new InvalidLineException(
                    line, $"would leave a gap, because the journal ends at event {id.Head}. Import the earlier events too");
            }

            // A delete has overtaken the export. Only a new id gets the record that puts a snapshot in the place of those events.
            if (id.ContinuedTo < id.DeletedTo)
            {
                throw new InvalidLineException(
                    id.Record!, $"would leave a gap, because the file lacks the deleted event {id.ContinuedTo + 1}. Erase the ID first");
            }

            if (!id.IsOwn && !await ContinuesAsync(id, cancellationToken).AnyContext())
                throw new InvalidLineException(line, "does not continue the events in the journal. Export those, and erase the ID first");
        }
    }

    /// <summary>A file with only the later events does not name their predecessor, so it is trusted.</summary>
    private async Task<bool> ContinuesAsync(ImportedId id, CancellationToken cancellationToken)
    {
        var writer = id.WriterAtHead == 0 && id.DeletedTo == id.Head ? id.Record!.Deleted.Writer : id.WriterAtHead;
        if (writer == 0) return id.Record is null;
        return await reader.ConfirmsAsync(id.Place, new(id.Head, writer), cancellationToken).AnyContext();
    }

    private static bool AreEqual(StoredEvent left, StoredEvent right) => left.Timestamp == right.Timestamp
        && left.HasSameDescription(right) && left.Payload.Bytes.AsSpan().SequenceEqual(right.Payload.Bytes);

    private void Add(ExportItem item, ImportedId id)
    {
        switch (item)
        {
            case ExportedEvent { Event.SequenceNr: var number } next:
                const string Rule = "List the events of a persistence ID in order, and each only once";
                if (number <= id.Last) throw new InvalidLineException(item, $"follows event {id.Last}. {Rule}");
                id.HasGap |= id.First is not null && number - 1 > Math.Max(id.Last, id.Head);
                id.First ??= next with { Found = next.Found with { Event = next.Event with { Payload = default } } };
                id.Last = number;
                if (number > id.Head) NewTags.UnionWith(next.Event.Tags.Append<string?>(null).Select(tag => (item.PersistenceId, tag)));
                if (number == id.ContinuedTo + 1) id.ContinuedTo = number;
                if (number == id.Head) id.WriterAtHead = next.Event.Writer;
                id.Checksum += next.Checksum;
                break;
            case ExportedSnapshot snapshot:
                id.Snapshots.Add(snapshot.SequenceNr);
                break;
            case ExportedRecord record:
                id.Record = record;
                break;
            case ExportedLoss loss:
                throw new InvalidLineException(item, $"has lost events: {loss.Problem}. Add them, and remove this line");
        }
    }

    private async Task CompareAsync(List<ExportedEvent> events, CancellationToken cancellationToken)
    {
        var wanted = events.ToDictionary(next => next.Event.SequenceNr);
        var id = KeyName.Of(events[0].PersistenceId);
        var pages = reader.ReadAsync(id, events[0].Event.SequenceNr, events[^1].Event.SequenceNr, cancellationToken);
        await foreach (var stored in pages.SelectMany(page => page).AnyContext())
        {
            if (wanted.TryGetValue(stored.SequenceNr, out var own) && !AreEqual(stored, own.Event))
                throw new InvalidLineException(own, "differs from the one in the journal. Export its events, and erase the ID first");
        }
    }
}
