using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Deletes and counts the snapshots, events and index entries of a persistence ID that <see cref="IdEraser"/> has marked as being erased,
/// in one cluster at a time. The ID's <see cref="IdRecord"/> goes last, unless a repair keeps it.
/// </summary>
internal sealed class IdDataEraser(PersistenceKeys keys, KeyName id)
{
    public long Events { get; private set; }

    public long Snapshots { get; set; }

    public static QuorumException CreateConcurrentChangeError(string change) =>
        new(QuorumError.Refused, $"the ID has {change} during the erasure. Stop its actor and any other erasure, and erase it again");

    /// <summary>Erases the ID in one cluster. <paramref name="searchesIndexes"/> adds a full scan for orphaned index entries.</summary>
    public async Task EraseAsync(JournalClusterClient cluster, bool keepsRecord, bool searchesIndexes, CancellationToken cancellationToken)
    {
        var record = await ReadAsync().AnyContext();
        try
        {
            await EraseAsync(cluster, record, keepsRecord, searchesIndexes, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused && record.Head is not null)
        {
            // If the record is gone, a concurrent erasure finished first. Erase again, because it may not have searched the indexes.
            record = await ReadAsync().AnyContext();
            if (record.Head is not null) throw;
            await EraseAsync(cluster, record, keepsRecord, searchesIndexes, cancellationToken).AnyContext();
        }

        async Task<(KeyValue? Head, long Revision)> ReadAsync() =>
            await cluster.Reader.GetAsync(keys.Head(id), cancellationToken).AnyContext();
    }

    /// <summary>
    /// Returns the upload ID in the keys of a snapshot's chunks, given the snapshot's manifest or the marker of its unfinished upload. A
    /// corrupt value yields null, so that its chunks stay but the rest is still erased.
    /// </summary>
    private static Guid? FindUpload(KeyValue stored, bool isMarker)
    {
        try
        {
            return isMarker ? new PackedReader(stored).Id() : SnapshotManifest.Decode(stored).Upload;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private async Task EraseAsync(
        JournalClusterClient cluster, (KeyValue? Head, long Revision) record, bool keepsRecord, bool searchesIndexes,
        CancellationToken cancellationToken)
    {
        var reader = cluster.Reader;
        var deleter = new EventDeleter(cluster.Store, keys, SendAsync);
        var (head, revision) = record;

        // The record has lost its erasure mark, so another erasure has finished and the ID is in use again.
        if (head is not null && head.Value.Span is not [IdRecord.ErasingFormat, ..]) throw CreateConcurrentChangeError("begun again");

        // The condition that the ID's record has not changed since it was read. Revision zero means that it does not exist.
        var unchanged = StoreCondition.ModifiedAt(keys.Head(id), head?.ModRevision ?? 0);
        await EraseSnapshotsAsync(cluster, unchanged, cancellationToken).AnyContext();

        // Count the events (key kind 'e') before they are deleted.
        var (events, _) = await new JournalBrowser(reader, keys).MeasureAsync('e', id).AnyContext();
        try
        {
            if (head is not null) await deleter.DeleteAsync(id, long.MaxValue, cancellationToken).AnyContext();
        }
        catch (InvalidDataException)
        {
            // The tags of a corrupt record are unknown, so its index entries can be found only by a full search.
            searchesIndexes = true;
        }

        await RetainedEvents.EraseAsync(cluster, id, revision, cancellationToken).AnyContext();
        await ErasureBarrier.DeleteStoredHashesAsync(cluster, cancellationToken).AnyContext();
        if (searchesIndexes) await new OrphanedIndexEntryEraser(cluster, id).EraseAsync(revision, cancellationToken).AnyContext();
        var last = new TxnRequest
        {
            Compare = { unchanged },
            Success = { Txn.Delete(keys.Records(id, 0)), Txn.Delete(keys.Id(id)), Txn.Delete(keys.DeleteMarkerKey(id)) },
        };
        if (!keepsRecord) last.Success.Add(Txn.Delete(keys.Head(id)));
        Events += events;
        if (!(await cluster.Store.CommitAsync(last, cancellationToken).AnyContext()).Response.Succeeded)
            throw CreateConcurrentChangeError("stored more events");

        async Task SendAsync(DeleteBatch? batch, RecordTrim? trim)
        {
            var step = new DeleteEventsStep(id, CreatedAt: 0, DeleteEventsStep.Erasing) { Batch = batch, Trim = trim };
            var result = await cluster.ChangeAsync(step, cancellationToken).AnyContext();
            if (result != ChangeResult.Done) throw CreateConcurrentChangeError("begun again");
        }
    }

    private async Task EraseSnapshotsAsync(JournalClusterClient cluster, Compare unchanged, CancellationToken cancellationToken)
    {
        var reader = cluster.Reader;

        // Delete the chunks of an unfinished save first, and then each snapshot (key kind 's').
        if ((await reader.GetAsync(keys.Upload(id), cancellationToken).AnyContext()).Entry is { } marker)
            await DeleteAsync(marker, FindUpload(marker, isMarker: true)).AnyContext();
        await foreach (var page in reader.ReadPagesAsync(keys.GetRange('s', id.Span), 1, cancellationToken).AnyContext())
        {
            foreach (var manifest in page)
            {
                await DeleteAsync(manifest, FindUpload(manifest, isMarker: false)).AnyContext();
                Snapshots++;
            }
        }

        async Task DeleteAsync(KeyValue stored, Guid? upload)
        {
            var txn = new TxnRequest
            {
                Compare = { unchanged, StoreCondition.ModifiedAt(stored.Key, stored.ModRevision) }, Success = { Txn.Delete(stored.Key) },
            };
            if (upload is { } chunked) txn.Success.Add(Txn.Delete(keys.Chunks(chunked)));
            if (!(await cluster.Store.CommitAsync(txn, cancellationToken).AnyContext()).Response.Succeeded)
                throw CreateConcurrentChangeError("changed a snapshot");
        }
    }
}
