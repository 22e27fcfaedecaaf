using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Snapshots;

/// <summary>A stored snapshot with its cluster and the revisions of its key. The payload of a chunked snapshot is empty.</summary>
internal sealed record ListedSnapshot(
    JournalClusterClient Cluster, long SequenceNr, long CreatedAt, long ModifiedAt, SnapshotManifest Manifest);

/// <summary>
/// Saves, lists and deletes serialized Akka.Persistence snapshots in one cluster. A snapshot exists exactly as long as its
/// <see cref="SnapshotManifest"/> key does, so a large snapshot's chunks are uploaded first.
/// </summary>
internal sealed class StoredSnapshots(JournalClusterClient cluster, int chunkBytes)
{
    private readonly PersistenceKeys _keys = cluster.Keys;

    public SnapshotUploads Uploads { get; } = new(cluster.Store, cluster.Keys, chunkBytes);

    /// <summary>Saves a snapshot, and returns the create revision of its key, or null if a condition is false.</summary>
    /// <remarks>
    /// Before it replaces an existing snapshot, it calls <paramref name="check"/>, which throws if the saver is outdated. The persistence
    /// ID may have been erased and reused, and the existing snapshot would then belong to the new actor.
    /// </remarks>
    public async Task<long?> TrySaveAsync(
        KeyName id, long sequenceNr, SnapshotManifest snapshot, List<Compare> conditions, Func<Task>? check,
        CancellationToken cancellationToken)
    {
        var bytes = snapshot.Payload.Bytes;

        // In a multi-cluster journal, each member cluster has a slice assignment with its identity. Require that key, because a cluster
        // that was emptied would otherwise accept the write, and a cluster with stray data cannot rejoin the journal.
        Compare[] isMember = cluster.HasMap ? [StoreCondition.Exists(_keys.Share)] : [];
        var txn = new TxnRequest { Compare = { conditions, isMember } };
        if (bytes.Length <= Uploads.ChunkBytes)
            return await TryPublishAsync(txn, id, sequenceNr, snapshot, check, cancellationToken).AnyContext();
        var upload = new Guid([.. BitConverter.GetBytes(Scheduler.NewId()), .. BitConverter.GetBytes(Scheduler.NewId())]);
        long? createdAt = null;
        try
        {
            var markerRevision = await Uploads.WriteAsync(id, upload, bytes, isMember, cancellationToken).AnyContext();
            txn.Compare.Add(StoreCondition.ModifiedAt(_keys.Upload(id), markerRevision));
            txn.Success.Add(Txn.Delete(_keys.Upload(id)));
            var manifest = snapshot with { Payload = snapshot.Payload with { Bytes = [] }, Upload = upload, ChunkedBytes = bytes.Length };
            createdAt = await TryPublishAsync(txn, id, sequenceNr, manifest, check, cancellationToken).AnyContext();
            return createdAt;
        }
        finally
        {
            if (createdAt is null) await Uploads.TryDiscardAsync(id, upload).AnyContext();
        }
    }

    /// <summary>Returns the matching snapshots, the one with the highest sequence number first.</summary>
    public async IAsyncEnumerable<ListedSnapshot> ListAsync(
        StoreReader reader, KeyName id, SnapshotCriteria criteria, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var lowest = Math.Max(0, criteria.MinSequenceNr);
        if (criteria.MaxSequenceNr < lowest) yield break;
        var range = _keys.Snapshots(id, lowest, criteria.MaxSequenceNr);
        await foreach (var page in reader.ReadPagesAsync(range, 1, cancellationToken).AnyContext())
        {
            foreach (var entry in page)
            {
                var sequenceNr = PersistenceKeys.GetSnapshotSequenceNr(entry.Key);
                var listed = new ListedSnapshot(
                    cluster, sequenceNr, entry.CreateRevision, entry.ModRevision, SnapshotManifest.Decode(entry));
                if (criteria.Matches(sequenceNr, listed.Manifest.Timestamp)) yield return listed;
            }
        }
    }

    /// <summary>
    /// Returns a snapshot's payload, or null if chunks are missing, as when the snapshot was deleted or replaced during the read.
    /// </summary>
    public async Task<Payload?> ReadPayloadAsync(SnapshotManifest manifest, bool isUrgent, CancellationToken cancellationToken)
    {
        if (manifest.Upload is not { } upload) return manifest.Payload;
        var bytes = await Uploads.ReadAsync(new(cluster.GetStore(isUrgent)), upload, manifest.ChunkedBytes, cancellationToken).AnyContext();
        return bytes is null ? null : manifest.Payload with { Bytes = bytes };
    }

    /// <summary>
    /// Returns a listed snapshot with its complete payload, or its replacement if that was built from the same events. Otherwise returns
    /// null.
    /// </summary>
    public async Task<SnapshotManifest?> ReadWholeAsync(KeyName id, ListedSnapshot listed, CancellationToken cancellationToken)
    {
        var (entry, _) = await cluster.Reader.GetAsync(_keys.Snapshot(id, listed.SequenceNr), cancellationToken)
            .AnyContext();
        if (entry is null) return null;
        var manifest = SnapshotManifest.Decode(entry);
        if (manifest.LastEvent != listed.Manifest.LastEvent) return null;
        var payload = await ReadPayloadAsync(manifest, isUrgent: false, cancellationToken).AnyContext();
        return payload is null ? null : manifest with { Payload = payload.Value, Upload = null, ChunkedBytes = 0 };
    }

    /// <summary>Returns false if the condition is false, or the snapshot was already deleted or replaced.</summary>
    public async Task<bool> TryDeleteAsync(KeyName id, ListedSnapshot listed, Compare? condition, CancellationToken cancellationToken)
    {
        var key = _keys.Snapshot(id, listed.SequenceNr);
        var txn = new TxnRequest { Compare = { StoreCondition.ModifiedAt(key, listed.ModifiedAt) }, Success = { Txn.Delete(key) } };
        if (condition is not null) txn.Compare.Add(condition);
        if (listed.Manifest.Upload is { } upload) txn.Success.Add(Txn.Delete(_keys.Chunks(upload)));
        return (await cluster.Store.CommitAsync(txn, cancellationToken).AnyContext()).Response.Succeeded;
    }

    /// <summary>
    /// Writes the manifest, and deletes the chunks of any snapshot that it replaces. The first attempt assumes that there is none, which
    /// usually saves a read.
    /// </summary>
    private async Task<long?> TryPublishAsync(
        TxnRequest steps, KeyName id, long sequenceNr, SnapshotManifest manifest, Func<Task>? check, CancellationToken cancellationToken)
    {
        var key = _keys.Snapshot(id, sequenceNr);
        steps.Success.Add(Txn.Put(key, manifest.Encode()));
        if (await TryCommitAsync(replaced: null).AnyContext() is { } createdAt) return createdAt;
        var (existing, _) = await cluster.Reader.GetAsync(key, cancellationToken).AnyContext();
        if (existing is null) return null;
        if (check is not null) await check().AnyContext();
        return await TryCommitAsync(existing).AnyContext();

        async Task<long?> TryCommitAsync(KeyValue? replaced)
        {
            var txn = new TxnRequest { Compare = { steps.Compare }, Success = { steps.Success } };
            txn.Compare.Add(StoreCondition.ModifiedAt(key, replaced?.ModRevision ?? 0));
            if (replaced is not null && SnapshotManifest.Decode(replaced).Upload is { } upload)
                txn.Success.Add(Txn.Delete(_keys.Chunks(upload)));
            var (response, revision) = await cluster.Store.CommitAsync(txn, cancellationToken).AnyContext();
            return response.Succeeded ? replaced?.CreateRevision ?? revision : null;
        }
    }
}
