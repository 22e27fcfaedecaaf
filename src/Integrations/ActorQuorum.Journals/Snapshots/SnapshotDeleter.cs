using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Snapshots;

/// <summary>Implements Akka's snapshot deletes for one persistence ID, across all clusters that hold its snapshots.</summary>
/// <remarks>
/// An actor that keeps a newer snapshot relies on it, so older ones are deleted only if that snapshot still exists, which a restore could
/// have changed. An actor that deletes its last snapshot does so on purpose, so the ID's <see cref="IdRecord"/> is first updated to no
/// longer require a snapshot for recovery.
/// </remarks>
/// <param name="snapshots">The snapshot store.</param>
/// <param name="persistenceId">The persistence ID.</param>
/// <param name="actor">The actor that requested the delete, or null for a tool.</param>
internal sealed class SnapshotDeleter(MultiClusterSnapshots snapshots, string persistenceId, Incarnation? actor)
{
    private readonly JournalRouter _router = snapshots.Router;
    private readonly KeyName _id = KeyName.Of(persistenceId);

    /// <summary>
    /// Whether the actor's latest save has failed. Deleting the last snapshot is then a mistake and is rejected, unless the
    /// journal has all of the ID's events.
    /// </summary>
    public bool FollowsFailedSave { get; init; }

    public Task DeleteAsync(SnapshotCriteria criteria, CancellationToken cancellationToken) => _router.RunAsync(
        async topology =>
        {
            var toDelete = await snapshots.ListMetadataAsync(topology, _id, criteria, cancellationToken).AnyContext();
            var surviving = FindSurvivingSnapshot(criteria);
            var deletesNewest = toDelete.Exists(listed => listed.SequenceNr >= (surviving?.SequenceNr ?? 0));

            // Verify that the actor's history is still the stored one before deleting its newest snapshot. Do the same if the surviving
            // snapshot is in another cluster than the deleted ones, because a restore of one cluster may have lost the events that it was
            // built from.
            var spansClusters = surviving is not null && toDelete.Exists(listed => !surviving.IsIn(listed.Cluster));
            if ((deletesNewest || spansClusters) && actor?.Journal is not null)
            {
                var (_, limit) = await actor.RequireForDeleteAsync(topology: null, cancellationToken).AnyContext();
                criteria = criteria with { MaxSequenceNr = Math.Min(criteria.MaxSequenceNr, limit) };
                toDelete.RemoveAll(listed => listed.SequenceNr > limit);
            }

            if (actor is null) toDelete.ForEach(listed => snapshots.Deleted.Add(persistenceId, listed.SequenceNr, listed.CreatedAt));
            if (deletesNewest) await ClearSnapshotRequirementAsync(topology, toDelete, criteria, cancellationToken).AnyContext();
            if (surviving is null) actor?.Snapshot = null;

            // Delete in the oldest cluster first, so that an interruption does not make an older snapshot the latest.
            foreach (var inCluster in toDelete.GroupBy(listed => listed.Cluster).Reverse())
                await DeleteInAsync(topology, inCluster.Key, inCluster, surviving, cancellationToken).AnyContext();

            return true;
        },
        cancellationToken);

    /// <summary>
    /// Returns the actor's current snapshot if this delete leaves it in place, and otherwise null. After a null result, the caller must not
    /// run a delete of events concurrently, because that delete would rely on the snapshot.
    /// </summary>
    public KnownSnapshot? FindSurvivingSnapshot(SnapshotCriteria criteria) =>
        actor?.Snapshot is { } known && !criteria.Matches(known.SequenceNr, known.Timestamp) ? known : null;

    private async Task DeleteInAsync(
        JournalTopology topology, JournalClusterClient cluster, IEnumerable<ListedSnapshot> toDelete, KnownSnapshot? surviving,
        CancellationToken cancellationToken)
    {
        var owner = topology.GetOwner(_id);

        var isMoveComplete = owner.HasAllRecordsFor(_id);

        // If the surviving snapshot is in this cluster, make each delete conditional on it. Otherwise check beforehand that it exists.
        var condition = surviving?.IsIn(cluster) == true
            ? StoreCondition.CreatedAt(cluster.Keys.Snapshot(_id, surviving.SequenceNr), surviving.CreatedAt)
            : null;
        if (surviving is not null && condition is null) await surviving.RequireAsync(_id, cancellationToken).AnyContext();
        var hasOwnPrefix = actor?.Journal is { } journal && journal.Keys.Prefix != cluster.Keys.Prefix;

        // Before deleting in a former owner, write a delete marker (a key that records the delete in both clusters), so that a recovery can
        // detect that a restore of the owner has lost the newer snapshot. The ID's records normally reveal that loss, so the marker is
        // needed only if they are still being copied, are under another key prefix, or expect the snapshot in the former owner.
        if (cluster != owner
            && (!isMoveComplete || hasOwnPrefix || await IsSnapshotColocatedAsync(topology, cluster, cancellationToken).AnyContext()))
            await DeleteMarkers.WriteAsync(topology, cluster, _id, cancellationToken).AnyContext();
        foreach (var listed in toDelete)
        {
            var isDeleted = await snapshots.Open(cluster).TryDeleteAsync(_id, listed, condition, cancellationToken).AnyContext();
            if (!isDeleted && surviving is not null) await surviving.RequireAsync(_id, cancellationToken).AnyContext();
        }

        if (cluster == owner || !isMoveComplete) return;
        var location = await IdLocation.FindAsync(topology, _id, isUrgent: false, cancellationToken).AnyContext();
        var reads = await cluster.OpenReadsAsync(topology, isUrgent: false, cancellationToken).AnyContext();
        if (await reads.Reader.FindFirstAsync(cluster.Keys.Snapshots(_id, 0), cancellationToken).AnyContext() is not null) return;

        // The former owner has no snapshots left, so remove it from the clusters that the record lists.
        var release = new ReleaseDependenciesStep(_id, location.Record.CreatedAt)
        {
            EmptiedClusters = 1L << topology.Clusters.IndexOf(cluster),
        };
        await owner.ChangeAsync(release, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Whether a former owner's record still says that its snapshot is in the same cluster. Moving the ID clears that flag, but a restore
    /// of the former owner can bring it back. Without a delete marker, the missing snapshot would then look as if the actor no longer
    /// needed any.
    /// </summary>
    private async Task<bool> IsSnapshotColocatedAsync(
        JournalTopology topology, JournalClusterClient former, CancellationToken cancellationToken)
    {
        var reads = await former.OpenReadsAsync(topology, isUrgent: false, cancellationToken).AnyContext();
        return (await reads.ReadRecordAsync(_id, cancellationToken).AnyContext()).IsSnapshotColocated;
    }

    /// <summary>
    /// Returns a former owner's record that requires a snapshot, if the ID has written to its new owner before that record was copied.
    /// </summary>
    private async Task<IdRecord?> FindUnmovedAsync(JournalRouter journal, IdLocation location, CancellationToken cancellationToken)
    {
        // There is none if the record has been copied (Earlier is set), if the owner has received all records, or if the journal has only
        // one cluster (and so no slice assignment).
        if (location.Record.Earlier is not null || location.Cluster.VerifiedAssignment?.IsSettled(Slices.Of(_id)) != false) return null;
        var reader = new MultiClusterEventReader(journal, isUrgent: false);
        return (await reader.FindPlacementAsync(location, 1, location.Record.Head, cancellationToken).AnyContext()).UnmovedRecord;
    }

    /// <summary>
    /// Clears the record's need for a snapshot if this delete removes all snapshots that replace the ID's deleted events.
    /// </summary>
    private async Task ClearSnapshotRequirementAsync(
        JournalTopology topology, List<ListedSnapshot> toDelete, SnapshotCriteria criteria, CancellationToken cancellationToken)
    {
        if (toDelete.MaxBy(listed => listed.SequenceNr) is not { } newest) return;
        var journal = actor?.Journal ?? (newest.Manifest.LastEvent is null ? _router : snapshots.GetJournal(newest.Manifest.Journal));
        var location = await IdLocation.FindAsync(journal, _id, isUrgent: false, cancellationToken).AnyContext();
        location = await new IdRecordMover(journal).CompleteAsync(location, cancellationToken).AnyContext();
        var unmoved = await FindUnmovedAsync(journal, location, cancellationToken).AnyContext();
        var record = unmoved ?? location.Record;
        var deletedTo = record.DeletedTo;

        // The record requires no snapshot if a tool has deleted the events, or if there never were any, but the state still depends on one.
        var isNeeded = record.NeedsSnapshot || (FollowsFailedSave && (deletedTo > 0 || record.Head == 0));
        if (!isNeeded || newest.SequenceNr < deletedTo) return;
        var replacing = SnapshotCriteria.All with { MinSequenceNr = deletedTo };
        var replacements = await snapshots.ListMetadataAsync(topology, _id, replacing, cancellationToken).AnyContext();
        if (replacements.Exists(listed => !criteria.Matches(listed.SequenceNr, listed.Manifest.Timestamp))) return;
        if (FollowsFailedSave)
        {
            throw new QuorumException(
                QuorumError.Refused,
                "the actor's latest snapshot was not saved, and the actor could not recover without the snapshots that it deletes. "
                + "Delete snapshots only after SaveSnapshotSuccess. To discard the actor's state, erase the persistence ID");
        }

        // Only the owner's record can be changed, so finish copying the records there. Repeat that once per owner, because the ID can move
        // again meanwhile.
        HashSet<string> completedOwners = [];
        while (!location.IsAtOwner && completedOwners.Add(location.Topology.GetOwner(_id).Name))
        {
            await new IdRecordMover(journal).CompleteMovesToOwnerAsync(_id, cancellationToken).AnyContext();
            location = await IdLocation.FindAsync(journal, _id, isUrgent: false, cancellationToken).AnyContext();
        }

        // The ID has moved again, or has written to its new owner before its record arrived there, so start again.
        if (!location.IsAtOwner || (unmoved is not null && location.Record.DeletedTo < deletedTo)) throw new StaleRouteException();
        var release = new ReleaseDependenciesStep(_id, location.Record.CreatedAt) { SnapshotUnneededAt = deletedTo };
        await location.Cluster.ChangeAsync(release, cancellationToken).AnyContext();
    }
}
