using System.Runtime.CompilerServices;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Journal;
using ActorQuorum.AkkaHosting.Persistence.Layout;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Persistence.Queries;

internal readonly record struct FoundEvent(long Offset, string PersistenceId, StoredEvent Event);

/// <summary>Runs queries as sequences of pages. A current query ends with what was stored when it began.</summary>
/// <remarks>Live queries read the newest keys, and use watches to know when. Compaction therefore cannot make them miss anything.</remarks>
internal sealed class JournalQueries(QuorumStore store, PersistenceKeys keys, bool isLive)
{
    /// <summary>The number of records that an index query reads at the same time.</summary>
    private const int MaxRecordReads = 32;

    private const int FirstPageIds = 32;

    private readonly StoreReader _reader = new(store, waitsForQuorum: isLive);

    public async IAsyncEnumerable<IEnumerable<FoundEvent>> ByPersistenceIdAsync(
        string persistenceId, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var (id, events) = (KeyName.Of(persistenceId), new EventReader(_reader, keys));
        while (from <= to)
        {
            var (highest, revision) = await events.ReadHighestAsync(id, cancellationToken).ConfigureAwait(false);
            await foreach (var page in events.ReadAsync(id, from, Math.Min(to, highest), cancellationToken).ConfigureAwait(false))
                yield return page.Select(next => new FoundEvent(next.SequenceNr, persistenceId, next));
            if (!isLive || highest >= to) yield break;
            from = Math.Max(from, highest + 1);
            await _reader.WaitForChangeAsync(new(keys.Head(id).Memory, default), revision, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the events after an offset that have a tag, or all of them if the tag is null.</summary>
    public async IAsyncEnumerable<IEnumerable<FoundEvent>> ByTagAsync(
        string? tag, long offset, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var index = tag is null ? keys.AllIndex : keys.TagIndex(tag);
        var cursor = new IndexCursor(_reader, index, Epoch.GetNumber(offset));
        while (true)
        {
            var (_, revision) = await _reader.GetAsync(keys.LastWrite, cancellationToken).ConfigureAwait(false);
            while (await cursor.ReadAsync(revision, cancellationToken).ConfigureAwait(false) is { Count: > 0 } entries)
            {
                foreach (var group in entries.Where(entry => entry.LastOffset > offset).Chunk(MaxRecordReads))
                {
                    var records = await Task.WhenAll(group.Select(entry => ReadAsync(entry, cancellationToken))).ConfigureAwait(false);
                    yield return records.SelectMany(events => events)
                        .Where(found => found.Offset > offset && (tag is null || found.Event.Tags.Contains(tag)));
                }
            }

            if (!isLive) yield break;
            await _reader.WaitForChangeAsync(PersistenceKeys.WithPrefix(index), revision, cancellationToken).ConfigureAwait(false);
        }
    }

    public async IAsyncEnumerable<IEnumerable<string>> PersistenceIdsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var (range, returnedRevision) = (PersistenceKeys.WithPrefix(keys.Ids), 0L);
        while (true)
        {
            var (_, revision) = await _reader.GetAsync(keys.LastWrite, cancellationToken).ConfigureAwait(false);
            await foreach (var page in _reader.ReadPagesAsync(range, FirstPageIds, cancellationToken).ConfigureAwait(false))
            {
                yield return page.Where(entry => entry.CreateRevision > returnedRevision && entry.CreateRevision <= revision)
                    .Select(entry => new ValueReader(entry).Text()).ToList();
            }

            if (!isLive) yield break;
            returnedRevision = revision;
            await foreach (var changes in _reader.WatchAsync(range, revision, cancellationToken).ConfigureAwait(false))
            {
                returnedRevision = changes.Revision;
                yield return changes.Changes.Where(change => !change.IsDelete)
                    .Select(change => new ValueReader(change.Entry!.ToMessage()).Text());
            }
        }
    }

    /// <summary>Returns no events if the record was deleted after the index was read.</summary>
    private async Task<IEnumerable<FoundEvent>> ReadAsync(IndexEntry entry, CancellationToken cancellationToken)
    {
        var (stored, _) = await _reader.GetAsync(keys.Record(entry.Id, entry.LastSequenceNr), cancellationToken).ConfigureAwait(false);
        if (stored is null) return [];
        var record = EventRecord.Decode(stored);
        var (persistenceId, firstOffset) = (entry.Id.Text ?? record.LongId, entry.LastOffset - record.Events.Count + 1);
        return record.Events.Select((next, i) => new FoundEvent(firstOffset + i, persistenceId, next));
    }
}
