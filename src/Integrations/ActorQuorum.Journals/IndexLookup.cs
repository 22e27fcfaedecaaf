using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>Finds events of some slices in one cluster by index entry, by offset, or by their distance from the end of an index.</summary>
internal sealed class IndexLookup(StoreReader reader, PersistenceKeys keys, JournalMetadata metadata, SliceRange slices)
{
    /// <summary>The number of event records that an index query reads concurrently.</summary>
    public const int MaxRecordReads = 32;

    public ByteString GetIndex(string? tag) => keys.Index(tag is null ? default : KeyName.Of(tag));

    /// <summary>Returns no events if the record belongs to other slices, or was deleted after the index was read.</summary>
    public async Task<IEnumerable<FoundEvent>> ReadAsync(IndexEntry entry, CancellationToken cancellationToken)
    {
        if (!slices.Contains(entry.Id)) return [];
        var (stored, _) = await reader.GetAsync(keys.Record(entry.Id, entry.LastSequenceNr), cancellationToken).AnyContext();
        return stored is null ? [] : await new EventReader(reader, keys).DecodeAsync(entry, stored, cancellationToken).AnyContext();
    }

    /// <summary>Whether the event at an offset is still stored.</summary>
    public async Task<bool> HasEventAsync(long offset, CancellationToken cancellationToken)
    {
        var (_, revision) = await metadata.ReadAsync(cancellationToken).AnyContext();
        var cursor = new IndexCursor(reader, keys.AllIndex, Epoch.GetNumber(offset));
        while (await cursor.ReadAsync(revision, cancellationToken).AnyContext() is { Count: > 0 } entries)
        {
            if (entries[^1].LastOffset < offset) continue;
            var events = await ReadAsync(entries.First(entry => entry.LastOffset >= offset), cancellationToken).AnyContext();
            return events.Any(found => found.Offset == offset);
        }

        return false;
    }

    /// <summary>
    /// Returns the offset after which only the last <paramref name="count"/> events follow. Their index entries are held in memory.
    /// </summary>
    public async Task<long> FindFromEndAsync(string? tag, int count, CancellationToken cancellationToken)
    {
        // Searching count + 1 index entries normally finds the event before the wanted ones. If deletes have left entries without events,
        // double the number until it suffices.
        long? offset = null;
        for (var entries = count + 1L; offset is null; entries *= 2)
            offset = await FindFromEndAsync(tag, count + 1L, entries, cancellationToken).AnyContext();
        return offset.Value;
    }

    /// <summary>
    /// Searches the last <paramref name="window"/> index entries for the nth event from the end. Returns its offset, zero if the journal
    /// has fewer events, or null if the window is too small.
    /// </summary>
    private async Task<long?> FindFromEndAsync(string? tag, long nth, long window, CancellationToken cancellationToken)
    {
        var index = GetIndex(tag);
        var epoch = 0;

        // Binary search for the last epoch from which the index still has enough entries.
        for (var step = 1 << 30; step > 0; step >>= 1)
        {
            var later = PersistenceKeys.WithPrefix(index) with { Start = PersistenceKeys.IndexEpoch(index, epoch + step).Memory };
            if (await reader.CountAsync(later, cancellationToken).AnyContext() >= window) epoch += step;
        }

        var (_, revision) = await metadata.ReadOffsetsAsync(cancellationToken).AnyContext();
        var cursor = new IndexCursor(reader, index, epoch);
        var last = new Queue<IndexEntry>();
        while (await cursor.ReadAsync(revision, cancellationToken).AnyContext() is { Count: > 0 } entries)
        {
            entries.ForEach(last.Enqueue);
            while (last.Count > window) last.Dequeue();
        }

        foreach (var group in last.Reverse().Chunk(MaxRecordReads))
        {
            var records = await Task.WhenAll(group.Select(entry => ReadAsync(entry, cancellationToken))).AnyContext();
            foreach (var found in records.SelectMany(Enumerable.Reverse).Where(found => found.HasTag(tag)))
                if (--nth == 0)
                    return found.Offset;
        }

        return epoch == 0 && last.Count < window ? 0 : null;
    }
}
