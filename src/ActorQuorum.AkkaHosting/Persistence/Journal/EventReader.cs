using System.Runtime.CompilerServices;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Layout;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>Reads the events of one persistence id.</summary>
internal sealed class EventReader(StoreReader reader, PersistenceKeys keys)
{
    private const int FirstPageRecords = 32;

    public async Task<(long SequenceNr, long Revision)> ReadHighestAsync(KeyName id, CancellationToken cancellationToken)
    {
        var (head, revision) = await reader.GetAsync(keys.Head(id), cancellationToken).ConfigureAwait(false);
        return (Head.Decode(head), revision);
    }

    /// <summary>Returns the events between two inclusive bounds, in pages.</summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        KeyName id, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (from > to) yield break;
        await foreach (var page in reader.ReadPagesAsync(keys.Records(id, from), FirstPageRecords, cancellationToken).ConfigureAwait(false))
        {
            List<StoredEvent> events = new(page.Count);
            foreach (var entry in page)
            {
                foreach (var next in EventRecord.Decode(entry).Events)
                    if (next.SequenceNr >= from && next.SequenceNr <= to)
                        events.Add(next);
                if (PersistenceKeys.GetSequenceNr(entry.Key) >= to) break;
            }

            yield return events;
            if (PersistenceKeys.GetSequenceNr(page[^1].Key) >= to) yield break;
        }
    }
}
