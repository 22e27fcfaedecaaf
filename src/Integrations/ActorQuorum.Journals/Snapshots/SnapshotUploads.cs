using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Snapshots;

/// <summary>
/// Stores large Akka.Persistence snapshots in chunks, like a multipart upload, and deletes the chunks of abandoned uploads.
/// </summary>
/// <remarks>
/// A persistence ID has a marker key while its upload is unfinished. Every step is conditional on that marker, so no chunk can arrive after
/// the cleanup, and no manifest can point to deleted chunks.
/// </remarks>
internal sealed class SnapshotUploads(QuorumStore store, PersistenceKeys keys, int chunkBytes)
{
    private const int FirstPageMarkers = 256;

    private readonly StoreReader _reader = new(store);

    /// <summary>The revisions of the markers that the previous sweep found.</summary>
    private HashSet<long> _seenRevisions = [];

    public int ChunkBytes => chunkBytes;

    public static QuorumException Interrupted() =>
        new(QuorumError.Refused, "another writer changed its snapshots, or the save took longer than abandoned-after. Save it again");

    /// <summary>Writes all chunks, and returns the revision of the marker.</summary>
    public async Task<long> WriteAsync(KeyName id, Guid upload, byte[] bytes, Compare[] conditions, CancellationToken cancellationToken)
    {
        var key = keys.Upload(id);
        var value = new PackedWriter().Bytes(upload.ToByteArray(bigEndian: true)).ToValue();
        if ((await _reader.GetAsync(key, cancellationToken).AnyContext()).Entry is { } unfinished)
            await DiscardAsync(unfinished, cancellationToken).AnyContext();

        // Each chunk rewrites the marker, on condition that the marker is unchanged. Revision zero requires that it does not exist yet.
        var revision = 0L;
        var remaining = bytes.AsMemory();
        for (var number = 0; !remaining.IsEmpty; number++)
        {
            var chunk = remaining[..Math.Min(chunkBytes, remaining.Length)];
            var txn = new TxnRequest
            {
                Compare = { StoreCondition.ModifiedAt(key, revision), conditions },
                Success = { Txn.Put(key, value), Txn.Put(keys.Chunk(upload, number), Txn.Wrap(chunk)) },
            };
            var committed = await store.CommitAsync(txn, cancellationToken).AnyContext();
            if (!committed.Response.Succeeded) throw Interrupted();
            revision = committed.Revision;
            remaining = remaining[chunk.Length..];
        }

        return revision;
    }

    /// <summary>Returns the bytes of a large snapshot, or null if chunks are missing.</summary>
    public async Task<byte[]?> ReadAsync(StoreReader loader, Guid upload, int sizeBytes, CancellationToken cancellationToken)
    {
        var bytes = new byte[sizeBytes];
        var length = 0;
        await foreach (var page in loader.ReadPagesAsync(keys.Chunks(upload), 1, cancellationToken).AnyContext())
        {
            foreach (var chunk in page)
            {
                if (!chunk.Value.Span.TryCopyTo(bytes.AsSpan(length))) return null;
                length += chunk.Value.Length;
            }
        }

        return length == sizeBytes ? bytes : null;
    }

    /// <summary>Deletes the chunks of a failed save, unless its manifest was stored after all.</summary>
    public async Task TryDiscardAsync(KeyName id, Guid upload)
    {
        try
        {
            var (marker, _) = await _reader.GetAsync(keys.Upload(id), CancellationToken.None).AnyContext();
            if (marker is not null && new PackedReader(marker).Id() == upload)
                await DiscardAsync(marker, CancellationToken.None).AnyContext();
        }
        catch (QuorumException)
        {
            // A later sweep deletes the chunks.
        }
    }

    /// <summary>Deletes the unfinished uploads that have made no progress since the previous call.</summary>
    public async Task SweepAsync(CancellationToken cancellationToken)
    {
        HashSet<long> revisions = [];
        var pages = _reader.ReadPagesAsync(PersistenceKeys.WithPrefix(keys.Uploads), FirstPageMarkers, cancellationToken);
        await foreach (var page in pages.AnyContext())
        {
            foreach (var marker in page)
            {
                if (_seenRevisions.Contains(marker.ModRevision)) await DiscardAsync(marker, cancellationToken).AnyContext();
                else revisions.Add(marker.ModRevision);
            }
        }

        _seenRevisions = revisions;
    }

    private async Task DiscardAsync(KeyValue marker, CancellationToken cancellationToken)
    {
        var txn = new TxnRequest
        {
            Compare = { StoreCondition.ModifiedAt(marker.Key, marker.ModRevision) },
            Success = { Txn.Delete(marker.Key), Txn.Delete(keys.Chunks(new PackedReader(marker).Id())) },
        };
        await store.CommitAsync(txn, cancellationToken).AnyContext();
    }
}
