using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Snapshots;

/// <summary>
/// Finds and loads Akka.Persistence snapshots in a store that can be sharded across clusters. When a persistence ID is reassigned to
/// another cluster (its new owner), its snapshots stay where they were saved. The search therefore covers the current owner first, and then
/// the former owners that the ID's record lists.
/// </summary>
/// <param name="router">The router of the snapshot store.</param>
/// <param name="chunkBytes">The size above which a snapshot is split into chunks.</param>
/// <param name="getJournal">Returns the router of the journal with a given key prefix.</param>
internal sealed class MultiClusterSnapshots(JournalRouter router, int chunkBytes, Func<string, JournalRouter> getJournal)
{
    private const int MaxLoadAttempts = 3;

    private readonly ConcurrentDictionary<JournalClusterClient, StoredSnapshots> _byCluster = [];

    public JournalRouter Router => router;

    public DeletedSnapshots Deleted { get; } = new();

    public JournalRouter GetJournal(string keyPrefix) => keyPrefix == router.Keys.Prefix ? router : getJournal(keyPrefix);

    public StoredSnapshots Open(JournalClusterClient cluster) =>
        _byCluster.GetOrAdd(cluster, static (cluster, chunkBytes) => new(cluster, chunkBytes), chunkBytes);

    public KnownSnapshot ToKnown(int clusterIndex, long sequenceNr, long createdAt, SnapshotManifest manifest) =>
        new(router, clusterIndex, sequenceNr, manifest.Timestamp, createdAt, manifest.LastEvent)
        {
            Journal = manifest.Journal, Deleted = Deleted,
        };

    /// <summary>
    /// Loads the latest matching snapshot from the newest cluster that has one, and records it in <paramref name="actor"/>.
    /// </summary>
    public Task<(KnownSnapshot Snapshot, Payload Payload)?> LoadAsync(
        Incarnation actor, SnapshotCriteria criteria, CancellationToken cancellationToken) => router.RunAsync(
        async topology =>
        {
            var found = await LoadAsync(topology, actor.PersistenceId, criteria, cancellationToken).AnyContext();
            actor.Snapshot = found?.Snapshot;
            actor.HasRequestedSnapshot = criteria == SnapshotCriteria.All;
            actor.SnapshotTopology = topology;
            return found;
        },
        cancellationToken);

    /// <summary>Returns the matching snapshots, those of the newest cluster first.</summary>
    public async IAsyncEnumerable<ListedSnapshot> ListAsync(
        JournalTopology topology, KeyName id, SnapshotCriteria criteria, bool isUrgent,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var owners = topology.GetOwnerHistory(id);

        // One bit per cluster to search. All bits are set (-1) until the search reaches a cluster that has received the records of the
        // former owners. The ID's record there says which of those hold its snapshots.
        var clusterMask = -1L;
        foreach (var cluster in owners)
        {
            if ((clusterMask & (1L << topology.Clusters.IndexOf(cluster))) == 0) continue;
            var reads = await cluster.OpenReadsAsync(topology, isUrgent, cancellationToken).AnyContext();
            await foreach (var listed in Open(cluster).ListAsync(reads.Reader, id, criteria, cancellationToken).AnyContext())
                yield return listed;
            if (clusterMask == -1 && cluster != owners[^1] && reads.HasAllRecordsFor(id))
                clusterMask = (await reads.ReadRecordAsync(id, cancellationToken).AnyContext()).SnapshotClusters;
        }
    }

    /// <summary>Lists the matching snapshots without their payloads, so that they all fit in memory.</summary>
    public async Task<List<ListedSnapshot>> ListMetadataAsync(
        JournalTopology topology, KeyName id, SnapshotCriteria criteria, CancellationToken cancellationToken)
    {
        List<ListedSnapshot> found = [];
        await foreach (var listed in ListAsync(topology, id, criteria, isUrgent: false, cancellationToken).AnyContext())
            found.Add(listed with { Manifest = listed.Manifest with { Payload = default } });
        return found;
    }

    /// <inheritdoc cref="StoredSnapshots.ReadWholeAsync"/>
    public Task<SnapshotManifest?> ReadWholeAsync(KeyName id, ListedSnapshot listed, CancellationToken cancellationToken) =>
        router.RunAsync(
            topology =>
                Open(topology.Clusters.First(cluster => cluster.Name == listed.Cluster.Name)).ReadWholeAsync(id, listed, cancellationToken),
            cancellationToken);

    /// <inheritdoc cref="SnapshotUploads.SweepAsync"/>
    public async Task SweepAsync(CancellationToken cancellationToken)
    {
        var topology = await router.GetTopologyAsync(cancellationToken).AnyContext();
        await Task.WhenAll(topology.Clusters.Select(cluster => Open(cluster).Uploads.SweepAsync(cancellationToken))).AnyContext();
    }

    private async Task<(KnownSnapshot Snapshot, Payload Payload)?> LoadAsync(
        JournalTopology topology, string persistenceId, SnapshotCriteria criteria, CancellationToken cancellationToken)
    {
        var id = KeyName.Of(persistenceId);
        Guid? incomplete = null;
        for (var attempt = 0; attempt < MaxLoadAttempts; attempt++)
        {
            var listed = await FindAsync(topology, id, criteria, cancellationToken).AnyContext();
            if (listed is null) return null;
            var (cluster, sequenceNr, createdAt, _, manifest) = listed;
            if (await Open(cluster).ReadPayloadAsync(manifest, isUrgent: true, cancellationToken).AnyContext() is { } payload)
                return (ToKnown(topology.Clusters.IndexOf(cluster), sequenceNr, createdAt, manifest), payload);

            // Chunks are missing. That is normal if the snapshot was replaced during the read, but the next attempt then finds a different
            // upload. Finding the same upload again means that it is corrupt.
            if (manifest.Upload == incomplete)
            {
                throw new InvalidDataException(
                    $"Snapshot {sequenceNr} of '{persistenceId}' is incomplete: delete it, or restore it from a backup.");
            }

            incomplete = manifest.Upload;
        }

        throw new QuorumException(QuorumError.Refused, "another writer keeps replacing the snapshots of this persistence ID. Try again");
    }

    /// <summary>Finds the latest matching snapshot whose last event is part of the ID's history.</summary>
    /// <remarks>
    /// A snapshot in the same cluster and key prefix as the ID's record needs no check, because both are erased and restored together. Any
    /// other snapshot may be left over from before an erasure or a restore, and is skipped if it does not match. If the journal has no
    /// events for the ID, the snapshot is returned and the recovery decides, because the application may have switched journals.
    /// </remarks>
    private async Task<ListedSnapshot?> FindAsync(
        JournalTopology topology, KeyName id, SnapshotCriteria criteria, CancellationToken cancellationToken)
    {
        await foreach (var listed in ListAsync(topology, id, criteria, isUrgent: true, cancellationToken).AnyContext())
        {
            var isBesideRecord = listed.Manifest.Journal == router.Keys.Prefix && listed.Cluster == topology.GetOwner(id);
            if (listed.Manifest.LastEvent is not { } lastEvent || (isBesideRecord && topology.GetOwnerHistory(id).Count == 1))
                return listed;
            var reader = new MultiClusterEventReader(GetJournal(listed.Manifest.Journal), isUrgent: true);
            var location = (await reader.FindAsync(id, cancellationToken).AnyContext()).RequireNotErasing();

            // Skip a snapshot that does not cover the deleted events. A delayed save can put such a snapshot into the current owner, which
            // is searched first, while the required one is in a former owner.
            var isTooOld = location.Record is { NeedsSnapshot: true, IsSnapshotColocated: false }
                && listed.SequenceNr < location.Record.DeletedTo;
            if (isTooOld && criteria == SnapshotCriteria.All) continue;
            if (isBesideRecord || location.Record.Head == 0) return listed;
            if (await reader.HasAsync(location, lastEvent, cancellationToken).AnyContext()) return listed;
        }

        return null;
    }
}
