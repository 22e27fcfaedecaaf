using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Snapshots;

/// <summary>Saves, finds and deletes serialized snapshots. A snapshot exists exactly while its manifest does.</summary>
internal sealed class StoredSnapshots(QuorumStore store, StoreReader loader, PersistenceKeys keys, int chunkBytes)
{
    private const int MaxLoadAttempts = 3;

    private readonly StoreReader _reader = new(store);

    public SnapshotUploads Uploads { get; } = new(store, keys, chunkBytes);

    public async Task SaveAsync(SnapshotMetadata metadata, Payload payload, CancellationToken cancellationToken)
    {
        var id = KeyName.Of(metadata.PersistenceId);
        if (payload.Bytes.Length <= Uploads.ChunkBytes)
        {
            await PublishAsync(new(), id, metadata.SequenceNr, new(metadata.Timestamp, payload), cancellationToken).ConfigureAwait(false);
            return;
        }

        var upload = Guid.NewGuid();
        try
        {
            var revision = await Uploads.WriteAsync(id, upload, payload.Bytes, cancellationToken).ConfigureAwait(false);
            var txn = new TxnRequest { Compare = { Txn.ModifiedAt(keys.Upload(id), revision) }, Success = { Txn.Delete(keys.Upload(id)) } };
            var manifest = new SnapshotManifest(metadata.Timestamp, payload with { Bytes = [] }, upload, payload.Bytes.Length);
            await PublishAsync(txn, id, metadata.SequenceNr, manifest, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await Uploads.TryDiscardAsync(id, upload).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the matching snapshot with the highest sequence number, or null.</summary>
    public async Task<(SnapshotMetadata Metadata, Payload Payload)?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        // Chunks are missing if the snapshot was deleted or replaced during the read.
        for (var attempt = 1; ; attempt++)
        {
            var (entry, manifest) = await FindAsync(loader, persistenceId, criteria, cancellationToken)
                .FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false);
            if (entry is null) return null;
            var metadata = new SnapshotMetadata(persistenceId, PersistenceKeys.GetSnapshotSequenceNr(entry.Key), manifest.Timestamp);
            if (manifest.Upload is not { } upload) return (metadata, manifest.Payload);
            if (await Uploads.ReadAsync(loader, upload, manifest.ChunkedBytes, cancellationToken).ConfigureAwait(false) is { } bytes)
                return (metadata, manifest.Payload with { Bytes = bytes });
            if (attempt == MaxLoadAttempts)
            {
                throw new InvalidDataException(
                    $"Snapshot {metadata.SequenceNr} of '{persistenceId}' is incomplete: delete it, or restore it from a backup.");
            }
        }
    }

    public ValueTask<bool> HasAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        FindAsync(_reader, persistenceId, criteria, cancellationToken).AnyAsync(cancellationToken);

    public async Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        await foreach (var (entry, manifest) in FindAsync(_reader, persistenceId, criteria, cancellationToken).ConfigureAwait(false))
        {
            // If the comparison fails, the snapshot was already deleted or replaced.
            var txn = new TxnRequest { Compare = { Txn.ModifiedAt(entry.Key, entry.ModRevision) }, Success = { Txn.Delete(entry.Key) } };
            if (manifest.Upload is { } upload) txn.Success.Add(Txn.Delete(keys.Chunks(upload)));
            await store.CommitAsync(txn, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Writes the manifest, and deletes the chunks of the snapshot that it replaces.</summary>
    private async Task PublishAsync(
        TxnRequest txn, KeyName id, long sequenceNr, SnapshotManifest manifest, CancellationToken cancellationToken)
    {
        var key = keys.Snapshot(id, sequenceNr);
        var (replaced, _) = await _reader.GetAsync(key, cancellationToken).ConfigureAwait(false);
        txn.Compare.Add(Txn.ModifiedAt(key, replaced?.ModRevision ?? 0));
        txn.Success.Add(Txn.Put(key, manifest.Encode()));
        if (replaced is not null && SnapshotManifest.Decode(replaced).Upload is { } upload)
            txn.Success.Add(Txn.Delete(keys.Chunks(upload)));
        if (!(await store.CommitAsync(txn, cancellationToken).ConfigureAwait(false)).Response.Succeeded)
            throw SnapshotUploads.Interrupted();
    }

    private async IAsyncEnumerable<(KeyValue Entry, SnapshotManifest Manifest)> FindAsync(
        StoreReader reader, string persistenceId, SnapshotSelectionCriteria criteria,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (id, lowest) = (KeyName.Of(persistenceId), Math.Max(0, criteria.MinSequenceNr));
        if (criteria.MaxSequenceNr < lowest) yield break;
        var range = new KeyInterval(
            keys.Snapshot(id, criteria.MaxSequenceNr).Memory, PersistenceKeys.After(keys.Snapshot(id, lowest)).Memory);
        await foreach (var page in reader.ReadPagesAsync(range, 1, cancellationToken).ConfigureAwait(false))
        {
            foreach (var entry in page)
            {
                var manifest = SnapshotManifest.Decode(entry);
                if (manifest.Timestamp <= criteria.MaxTimeStamp && manifest.Timestamp >= (criteria.MinTimestamp ?? DateTime.MinValue))
                    yield return (entry, manifest);
            }
        }
    }
}
