using System.Diagnostics.CodeAnalysis;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>
/// Detects data loss when a restore from backup undoes half of a delete that spans two clusters. In a sharded journal, a persistence ID can
/// move from one cluster (its owner) to another, while its data stays behind.
/// </summary>
/// <remarks>
/// <para>An actor deletes old events and snapshots because it has newer ones. If its persistence ID has moved, the newer data is in the
/// current owner and the deleted data was in a former one, so restoring the current owner loses both. To detect that, a
/// <see cref="DeleteMarker"/> is written to the owner before the delete, and its revision is stored in the former cluster. A recovery fails
/// if the owner's marker is missing or older than that revision.</para>
/// <para>For a delete of events, the <see cref="IdRecord"/>s of both clusters serve this purpose. Markers are written for deletes of
/// snapshots that those records cannot cover, and data from below feature level 10 has markers for events too.</para>
/// </remarks>
internal static class DeleteMarkers
{
    /// <summary>Writes both markers. Call this before deleting in a cluster that no longer owns the persistence ID's slice.</summary>
    public static async Task WriteAsync(
        JournalTopology topology, JournalClusterClient former, KeyName id, CancellationToken cancellationToken)
    {
        var owner = topology.GetOwner(id);

        // The owner's marker has revision zero. The former owner's marker holds the revision at which the owner's was written.
        var marker = new DeleteMarker(owner.Keys, id, topology.Clusters.IndexOf(owner), Revision: 0);
        var revision = await SendAsync(owner, marker, cancellationToken).AnyContext();
        await SendAsync(former, marker with { Revision = revision }, cancellationToken).AnyContext();
    }

    /// <summary>Returns an error if a cluster has lost the data that justified a delete in a former owner, and otherwise null.</summary>
    public static async Task<QuorumException?> FindLossAsync(JournalTopology topology, KeyName id, CancellationToken cancellationToken)
    {
        foreach (var former in topology.GetOwnerHistory(id).Skip(1))
        {
            var key = former.Keys.DeleteMarkerKey(id);
            if ((await new StoreReader(former.UrgentStore).GetAsync(key, cancellationToken).AnyContext()).Entry is not { } stored) continue;
            var (cluster, revision) = DeleteMarker.Decode(stored);

            // Skip a marker with revision zero, which this cluster received while it was the owner. Also skip a marker that names a cluster
            // which this version of the map lacks, because it was written after the recovery began.
            if (revision == 0 || cluster < 0 || cluster >= topology.Clusters.Length) continue;
            var laterCluster = topology.Clusters[(int)cluster];
            var (ownerMarker, _) = await new StoreReader(laterCluster.UrgentStore).GetAsync(key, cancellationToken).AnyContext();
            if ((ownerMarker?.ModRevision ?? 0) < revision) return ClusterErrors.LostReplacement([laterCluster], former);
        }

        return null;
    }

    /// <summary>Like the other overload, but also checks a snapshot store with a separate key prefix, which has its own markers.</summary>
    public static async Task<QuorumException?> FindLossAsync(
        IdLocation location, JournalTopology? snapshots, CancellationToken cancellationToken) =>
        await FindLossAsync(location.Topology, location.Id, cancellationToken).AnyContext()
        ?? (HasOwnPrefix(snapshots, location) ? await FindSnapshotLossAsync(location, snapshots, cancellationToken).AnyContext() : null);

    /// <summary>Returns an error if a snapshot is lost although the ID's record does not say that one is needed.</summary>
    /// <remarks>
    /// This can happen when the events were deleted below feature level 10, and the ID then moved. The move copies the delete into the
    /// record, but cannot see snapshots in the new owner or under another key prefix, so it may wrongly conclude that there is none.
    /// </remarks>
    /// <param name="location">The ID's record and the cluster that holds it.</param>
    /// <param name="snapshotAt">The sequence number of the loaded snapshot, or zero.</param>
    /// <param name="snapshots">The snapshot store's map of clusters, or null if it is not known.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public static async Task<QuorumException?> FindMovedLossAsync(
        IdLocation location, long snapshotAt, JournalTopology? snapshots, CancellationToken cancellationToken)
    {
        var (topology, _, id, record) = location;

        // The record can be trusted if it requires a snapshot, or if the delete recorded its writer. Nothing is lost either if the loaded
        // snapshot covers the deleted events.
        if (record.NeedsSnapshot || record.DeletedWriter != 0 || snapshotAt >= record.DeletedTo) return null;

        // The owner's record can also be trusted if the snapshots share the journal's prefix, or if the delete goes beyond the events in
        // former owners (Earlier), and so was made after the move.
        if (location.IsAtOwner && (!HasOwnPrefix(snapshots, location) || record.DeletedTo > record.Earlier?.Head)) return null;
        if (await FindLossAsync(location, snapshots, cancellationToken).AnyContext() is { } loss) return loss;
        if (record.Earlier is not { } earlier) return null;

        // The move also recorded the delete in the former owner that held the events. If that cluster's record no longer shows the delete,
        // the cluster was restored, and may have lost the snapshot too.
        foreach (var former in topology.GetOwnerHistory(id).Skip(1))
        {
            var (stored, _) = await new StoreReader(former.UrgentStore).GetAsync(former.Keys.Head(id), cancellationToken).AnyContext();
            var found = IdRecord.Decode(stored);
            var isOriginal = earlier.Matches(found) && found.Earlier?.Head != found.Head;
            if (isOriginal && found.DeletedTo >= Math.Min(record.DeletedTo, earlier.Head)) return null;
        }

        return RecordErrors.MissingSnapshot(record.DeletedTo);
    }

    /// <summary>
    /// Checks the markers of a separate snapshot store. It also detects a restore that has brought back an erased persistence ID in a
    /// cluster that the snapshot store no longer reads, because the events would then be recovered without their snapshot.
    /// </summary>
    private static async Task<QuorumException?> FindSnapshotLossAsync(
        IdLocation location, JournalTopology topology, CancellationToken cancellationToken)
    {
        var id = location.Id;
        if (await FindLossAsync(topology, id, cancellationToken).AnyContext() is { } loss) return loss;
        var owner = topology.GetOwner(id);
        var consulted = topology.GetOwnerHistory(id).ToList();

        // Once all records have been copied to the owner, the ID's record lists the clusters that hold its
        // snapshots.
        if (consulted.Count > 1 && owner.HasAllRecordsFor(id))
        {
            var (stored, _) = await new StoreReader(owner.UrgentStore).GetAsync(owner.Keys.Head(id), cancellationToken).AnyContext();
            var snapshotClusterMask = IdRecord.Decode(stored).SnapshotClusters;
            consulted.RemoveAll(cluster => (snapshotClusterMask & (1L << topology.Clusters.IndexOf(cluster))) == 0);
        }

        // Search the older clusters that can hold the ID's events, but in which the snapshot store no longer looks for its snapshots.
        var withEvents = location.Topology.GetOwnerHistory(id).Select(cluster => cluster.Name);
        var ignored = topology.Clusters.TakeWhile(cluster => cluster != owner).Except(consulted);
        foreach (var former in ignored.IntersectBy(withEvents, cluster => cluster.Name))
        {
            var hidden = await new StoreReader(former.UrgentStore).FindFirstAsync(former.Keys.Snapshots(id, 0), cancellationToken)
                .AnyContext();
            if (hidden is not null) return RecordErrors.ForeignSnapshot(PersistenceKeys.GetSnapshotSequenceNr(hidden));
        }

        return null;
    }

    private static bool HasOwnPrefix([NotNullWhen(true)] JournalTopology? snapshots, IdLocation location) =>
        snapshots is not null && snapshots.Clusters[0].Keys.Prefix != location.Cluster.Keys.Prefix;

    private static async Task<long> SendAsync(JournalClusterClient cluster, DeleteMarker marker, CancellationToken cancellationToken)
    {
        var response = await cluster.Store.ExecuteAsync(CommandKind.NoteDelete, marker.Encode(), cancellationToken).AnyContext();
        return RevisionResponse.Read(response);
    }
}
