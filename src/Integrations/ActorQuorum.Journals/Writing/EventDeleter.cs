using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Writing;

/// <summary>
/// Deletes the events of a persistence ID in one cluster, together with their index entries, in batches from the oldest on. An interrupted
/// delete can safely be retried.
/// </summary>
/// <param name="store">The cluster.</param>
/// <param name="keys">The journal's key layout.</param>
/// <param name="sendAsync">Sends one delete: either a batch of whole event records, or a trim of the first events of one record.</param>
internal sealed class EventDeleter(QuorumStore store, PersistenceKeys keys, Func<DeleteBatch?, RecordTrim?, Task> sendAsync)
{
    private const int FirstPageRecords = 32;
    private const int EntriesPerDelete = 128;

    /// <summary>Limits the size of one delete, because the cluster may copy the deleted records to retain them for projections.</summary>
    private const int RecordBytesPerDelete = 1 << 20;

    private readonly StoreReader _reader = new(store);

    /// <summary>Returns the last sequence number that a delete may remove, so that events appended during the delete survive.</summary>
    /// <param name="to">The last sequence number that the caller wants to delete.</param>
    /// <param name="head">The highest stored sequence number before the delete.</param>
    /// <param name="mayExceed">
    /// Called with <paramref name="head"/> if that is below <paramref name="to"/>. It returns whether the caller may legitimately delete
    /// beyond it.
    /// </param>
    public static long Limit(long to, long head, Func<long, bool>? mayExceed) => to > head && mayExceed?.Invoke(head) == false
        ? throw new QuorumException(
            QuorumError.Refused,
            $"the journal ends at sequence number {head}, but this actor deletes up to {to}. The cluster may have been restored, "
            + "and may lack the snapshot that replaces these events. Restart this actor so that it recovers")
        : Math.Min(to, head);

    /// <summary>Deletes this cluster's events up to a sequence number.</summary>
    public async Task DeleteAsync(KeyName id, long to, CancellationToken cancellationToken)
    {
        if (to <= 0) return;
        var deletes = new DeleteBatch(keys, id, []);
        var sizeBytes = 0L;
        await foreach (var page in _reader.ReadPagesAsync(keys.Records(id, 0), FirstPageRecords, cancellationToken).AnyContext())
        {
            foreach (var entry in page)
            {
                var record = EventRecord.Decode(entry);
                if (record.LastSequenceNr > to)
                {
                    await FlushAsync(deletes).AnyContext();
                    await TrimAsync(id, entry, record, to).AnyContext();
                    return;
                }

                // Add one entry per tag, and then one with an empty tag (default), which deletes the record itself. The record goes last,
                // because a retried delete must read it to find its tags.
                var recordEntries = GetEntries(entry, record, [.. record.GetTags().Select(KeyName.Of), default]);
                sizeBytes += entry.Value.Length;
                if (deletes.Entries.Count + recordEntries.Count > EntriesPerDelete || sizeBytes > RecordBytesPerDelete)
                {
                    await FlushAsync(deletes).AnyContext();
                    sizeBytes = entry.Value.Length;
                }

                deletes.Entries.AddRange(recordEntries);
            }
        }

        await FlushAsync(deletes).AnyContext();
    }

    private static List<DeletedEntry> GetEntries(KeyValue stored, EventRecord record, IEnumerable<KeyName> tags) =>
        [.. tags.Select(tag => new DeletedEntry(tag, record.Epoch, stored.CreateRevision, record.LastSequenceNr))];

    /// <summary>
    /// Sends and clears the collected deletes in small commands, because a record can have thousands of tags, and a full store accepts only
    /// small commands.
    /// </summary>
    public async Task FlushAsync(DeleteBatch deletes)
    {
        foreach (var entries in deletes.Entries.Chunk(EntriesPerDelete))
            await sendAsync(deletes with { Entries = [.. entries] }, null).AnyContext();
        deletes.Entries.Clear();
    }

    /// <summary>Deletes the first events of a record, and the index entries of the tags that only they have.</summary>
    private async Task TrimAsync(KeyName id, KeyValue entry, EventRecord record, long to)
    {
        if (record.Events[0].SequenceNr > to) return;
        await sendAsync(null, new(keys, id, record.LastSequenceNr, to)).AnyContext();

        // If this fails, the index entries stay, and queries skip them.
        var keptTags = record.Events.Where(stored => stored.SequenceNr > to).SelectMany(stored => stored.Tags);
        var unusedTags = record.GetTags().Except(keptTags).Select(KeyName.Of);
        await FlushAsync(new(keys, id, GetEntries(entry, record, unusedTags))).AnyContext();
    }
}
