using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals;

/// <summary>
/// Reads the events and the highest sequence number of a persistence ID from one cluster, for recovery and for queries. Events are stored
/// in <see cref="EventRecord"/>s, each of which is one key with one or more events.
/// </summary>
internal sealed class EventReader(StoreReader reader, PersistenceKeys keys)
{
    private const int FirstPageRecords = 32;

    public async Task<(long SequenceNr, long Revision)> ReadHighestAsync(KeyName id, CancellationToken cancellationToken)
    {
        var (head, revision) = await reader.GetAsync(keys.Head(id), cancellationToken).AnyContext();
        return (Head.Decode(head), revision);
    }

    /// <summary>
    /// Returns the query offset of an event by finding its record in the index of all events, or null if the event is deleted or corrupt.
    /// </summary>
    public async Task<long?> FindOffsetAsync(KeyName id, long sequenceNr)
    {
        // A record's key ends with its last sequence number, so the first key from this number on holds the event.
        var (found, _) = await reader.RangeAsync(keys.Records(id, sequenceNr).ToRequest(1), default).AnyContext();
        if (found.Kvs is not [var stored] || EventRecord.TryDecode(stored, out _) is not { } record) return null;

        // A null tag selects the index of all events.
        var (entry, _) = await reader.GetAsync(keys.IndexKey(null, record.Epoch, id, record.LastSequenceNr), default).AnyContext();

        // To save space, several records of one transaction can share an index key. If the record has no key of its own, search for that
        // shared key.
        var search = SharedIndexEntry.GetSearchRange(keys.AllIndex, record.Epoch, stored.CreateRevision, id, record.LastSequenceNr);
        entry ??= (await reader.RangeAsync(search.ToRequest(1), default).AnyContext()).Response.Kvs.FirstOrDefault();
        if (entry is null) return null;

        // The entry has the offset of the record's last event, so subtract the number of events that follow the wanted one.
        return SharedIndexEntry.Read(keys.AllIndex, entry)
            .FindAll(indexEntry => indexEntry.RefersTo(id, record.LastSequenceNr)) is [var matching]
            ? matching.LastOffset - record.Events.Count(storedEvent => storedEvent.SequenceNr > sequenceNr)
            : null;
    }

    /// <summary>
    /// Decodes the record that an index entry points to, and assigns each event its offset. A corrupt record yields one placeholder event
    /// that carries the error.
    /// </summary>
    public async ValueTask<IEnumerable<FoundEvent>> DecodeAsync(IndexEntry entry, KeyValue stored, CancellationToken cancellationToken)
    {
        if (EventRecord.TryDecode(stored, out var corruption) is not { } record)
        {
            var (name, _) = await reader.GetAsync(keys.Id(entry.Id), cancellationToken).AnyContext();

            // A key contains only the hash of a long persistence ID, whose text is in the list of IDs.
            var id = entry.Id.Text ?? (name is null ? "" : new PackedReader(name).Text());
            return [new(entry.LastOffset, id, StoredEvent.CreateCorrupt(entry.LastSequenceNr, corruption!))];
        }

        var persistenceId = entry.Id.Text ?? record.LongId;
        var firstOffset = entry.LastOffset - record.Events.Count + 1;
        return record.Events.Select((storedEvent, i) => new FoundEvent(firstOffset + i, persistenceId, storedEvent));
    }

    /// <summary>
    /// Returns the events whose sequence numbers are between two inclusive bounds, in pages. A corrupt record yields one placeholder event.
    /// </summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        KeyName id, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (from > to) yield break;
        await foreach (var page in reader.ReadPagesAsync(keys.Records(id, from), FirstPageRecords, cancellationToken).AnyContext())
        {
            List<StoredEvent> events = new(page.Count);
            foreach (var entry in page)
            {
                var last = PersistenceKeys.GetSequenceNr(entry.Key);
                var record = EventRecord.TryDecode(entry, out var corruption);
                if (corruption is not null) events.Add(StoredEvent.CreateCorrupt(last, corruption));
                for (var i = 0; i < record?.Events.Count; i++)
                {
                    var stored = record.Events[i];
                    if (stored.SequenceNr >= from && stored.SequenceNr <= to) events.Add(stored);
                }

                if (last >= to) break;
            }

            yield return events;
            if (PersistenceKeys.GetSequenceNr(page[^1].Key) >= to) yield break;
        }
    }
}
