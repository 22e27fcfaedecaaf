using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>
/// Completes the move of slices (hash partitions of the persistence IDs) to another cluster, by copying each ID's <see cref="IdRecord"/> to
/// the new owner while the actors keep running. The record holds the highest sequence number and the delete state. Events stay where they
/// are.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>List the IDs of the moved slices that have a record or snapshots in a former owner.</item>
/// <item>Copy each record, adding which clusters hold the ID's earlier events and snapshots.</item>
/// <item>Mark the slices as settled (completely copied) in the new owner. From then on, an ID without a record is known to be new, and no
/// former owner is consulted for it.</item>
/// </list>
/// Several processes can do this concurrently.
/// </remarks>
internal sealed class IdRecordMover(JournalRouter router)
{
    private const int PageIds = 256;
    private const int MaxConcurrentIds = 64;

    private static readonly TimeSpan s_firstCheck = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Whether a write is waiting for the copy. The reads are then urgent, and unnecessary writes to the former cluster are skipped because
    /// it may be full.
    /// </summary>
    public bool IsForWrite { get; init; }

    /// <summary>
    /// Periodically completes the moves that an interrupted command or a restore has left unfinished. It sends no requests
    /// for a journal on a single cluster.
    /// </summary>
    public async Task KeepCompletingMovesAsync(CancellationToken stop)
    {
        var backoff = new Backoff(s_firstCheck, s_checkPeriod);
        while (true)
        {
            await backoff.PauseAsync(stop).AnyContext();
            if (stop.IsCancellationRequested) return;

            // Ignore failures, because the actors report a cluster's errors themselves.
            if (router.Topology?.Map is not null) await CompleteMovesAsync(stop).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async Task CompleteMovesAsync(CancellationToken cancellationToken)
    {
        var topology = await router.GetTopologyAsync(cancellationToken).AnyContext();
        if (topology.Map is null) topology = await router.RequireAllAsync(cancellationToken).AnyContext();
        for (var clusterIndex = 0; clusterIndex < topology.Map?.Clusters.Length; clusterIndex++)
            await CompleteMovesAsync(clusterIndex, cancellationToken).AnyContext();
    }

    /// <summary>Completes the moves to a persistence ID's owner, so that no late copy of the ID's record can arrive afterwards.</summary>
    public async Task CompleteMovesToOwnerAsync(KeyName id, CancellationToken cancellationToken)
    {
        var topology = await router.GetTopologyAsync(cancellationToken).AnyContext();
        if (topology.GetOwnerHistory(id) is [var owner, _, ..])
            await CompleteMovesAsync(topology.Clusters.IndexOf(owner), cancellationToken).AnyContext();
    }

    /// <summary>Copies the record of one persistence ID to its owner.</summary>
    public async Task MoveAsync(JournalTopology topology, KeyName id, CancellationToken cancellationToken)
    {
        var (location, snapshotClusters, newestSnapshot) = await FindInFormerOwnersAsync(topology, id, cancellationToken).AnyContext();

        // No former owner has a record or a snapshot of the ID, so there is nothing to copy.
        if (location is null && snapshotClusters == 0) return;
        var (persistenceId, record) = location is { Record: { Head: > 0, IsErasing: false } }
            ? await BuildMovedRecordAsync(location, newestSnapshot, cancellationToken).AnyContext()
            : ("", location?.Record ?? IdRecord.None);

        // Building the record may have revealed a delete from below feature level 10, which was not recorded. Record the delete in the
        // former owner too, so that it survives a restore of the new owner. If a write is waiting, do that only when a new delete was
        // found.
        if (location is { Record.IsErasing: false } && (!IsForWrite || record.DeletedTo != location.Record.DeletedTo))
        {
            var found = new DeleteEventsStep(id, location.Record.CreatedAt, record.DeletedTo) { NeedsSnapshot = record.NeedsSnapshot };
            var result = await location.Cluster.ChangeAsync(found, cancellationToken).AnyContext();
            if (result != ChangeResult.Done) throw new StaleRouteException();
        }

        var storeRecord = new StoreIdRecordStep(persistenceId, id, record with { SnapshotClusters = snapshotClusters }, IsImport: false);
        await topology.GetOwner(id).ChangeAsync(storeRecord, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Copies the ID's record now if the ID has written to its new owner before the copy, because the new owner's record then lacks the
    /// deletes in former owners. Returns the up-to-date record.
    /// </summary>
    public async Task<IdLocation> CompleteAsync(IdLocation location, CancellationToken cancellationToken)
    {
        var (topology, cluster, id, record) = location;

        // The ID is moving if it has had several owners, and its current owner may still lack records. A record's Earlier names the cluster
        // with the earlier events, and is set only once the record has been copied.
        var isMoving = topology.GetOwnerHistory(id).Count > 1 && !cluster.HasAllRecordsFor(id);
        if (!isMoving || !location.IsAtOwner || record.Earlier is not null) return location;
        var reads = await cluster.OpenReadsAsync(topology, isUrgent: false, cancellationToken).AnyContext();
        var (idEntry, _) = await reads.Reader.GetAsync(cluster.Keys.Id(id), cancellationToken).AnyContext();

        // Zero means that the ID began in this cluster, so no former owner has a record of it.
        if (Head.DecodeEarlier(idEntry) == 0) return location;
        await MoveAsync(topology, id, cancellationToken).AnyContext();
        var current = await IdLocation.FindAsync(topology, id, isUrgent: false, cancellationToken).AnyContext();
        return current.Record.CreatedAt == record.CreatedAt ? current : throw new StaleRouteException();
    }

    private Task<bool> CompleteMovesAsync(int clusterIndex, CancellationToken cancellationToken) => router.RunAsync(
        async topology =>
        {
            var owner = topology.Clusters[clusterIndex];
            await router.SyncMapAsync(topology, owner, cancellationToken).AnyContext();

            var assignment = (await router.VerifyAsync(owner, cancellationToken).AnyContext())!;
            if (assignment.Version != topology.Version) throw new StaleRouteException();
            var slices = topology.Map!.GetSlicesOf(clusterIndex).Where(slice => !assignment.IsSettled(slice)).ToHashSet();
            if (slices.Count == 0 && assignment.Settled is not null) return true;
            var formerOwners = slices.SelectMany(slice => topology.Map.GetOwnerHistory(slice).Skip(1)).Distinct().Order().ToList();
            foreach (var former in formerOwners)
            {
                await foreach (var ids in ListIdsAsync(topology, topology.Clusters[former], slices, cancellationToken).AnyContext())
                    await Task.WhenAll(ids.Select(id => MoveOrBlockAsync(topology, id, cancellationToken))).AnyContext();
            }

            var result = await owner.ChangeAsync(new SettleSlicesStep(topology.Version, assignment.RaftId), cancellationToken).AnyContext();
            return result == ChangeResult.Outdated ? throw new StaleRouteException() : true;
        },
        cancellationToken);

    /// <summary>
    /// Copies one record. A corrupt persistence ID must not hold up the whole move, so it gets a record that requires it to be erased.
    /// </summary>
    private async Task MoveOrBlockAsync(JournalTopology topology, KeyName id, CancellationToken cancellationToken)
    {
        try
        {
            await MoveAsync(topology, id, cancellationToken).AnyContext();
        }
        catch (InvalidDataException)
        {
            var erasureRequired = new StoreIdRecordStep("", id, IdRecord.None with { IsErasing = true }, IsImport: false);
            await topology.GetOwner(id).ChangeAsync(erasureRequired, cancellationToken).AnyContext();
        }
    }

    /// <summary>
    /// Lists, in batches, the persistence IDs that have a record in a former owner, and then those that have snapshots there.
    /// </summary>
    private async IAsyncEnumerable<KeyName[]> ListIdsAsync(
        JournalTopology topology, JournalClusterClient former, HashSet<int> slices,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await router.VerifyAsync(former, cancellationToken).AnyContext();
        var reader = (await former.OpenReadsAsync(topology, isUrgent: false, cancellationToken).AnyContext()).Reader;

        // The key kind 'h' holds one record per persistence ID.
        var ids = reader.ReadPagesAsync(former.Keys.GetRange('h'), PageIds, cancellationToken)
            .SelectMany(page => page.Select(head => former.Keys.GetName(head.Key)))
            .Concat(new JournalBrowser(reader, former.Keys).ListSnapshotIdsAsync());
        List<KeyName> chunk = [];
        await foreach (var id in ids.AnyContext())
        {
            if (id.IsValid && slices.Contains(Slices.Of(id))) chunk.Add(id);
            if (chunk.Count < MaxConcurrentIds) continue;
            yield return [.. chunk];
            chunk.Clear();
        }

        yield return [.. chunk];
    }

    /// <summary>
    /// Returns the ID's newest record in a former owner, a bit mask of the clusters that hold its snapshots, and the newest snapshot's
    /// sequence number.
    /// </summary>
    private async Task<(IdLocation? Location, long SnapshotClusters, long NewestSnapshot)> FindInFormerOwnersAsync(
        JournalTopology topology, KeyName id, CancellationToken cancellationToken)
    {
        IdLocation? location = null;
        var clusterMask = 0L;
        var newest = 0L;
        foreach (var former in topology.GetOwnerHistory(id).Skip(1))
        {
            var reads = await former.OpenReadsAsync(topology, isUrgent: IsForWrite, cancellationToken).AnyContext();
            var record = await reads.ReadRecordAsync(id, cancellationToken).AnyContext();
            if (record.CreatedAt != 0) location ??= new(topology, former, id, record);
            if (await reads.Reader.FindFirstAsync(former.Keys.Snapshots(id, 0), cancellationToken).AnyContext() is { } key)
            {
                clusterMask |= 1L << topology.Clusters.IndexOf(former);
                newest = Math.Max(newest, PersistenceKeys.GetSnapshotSequenceNr(key));
            }

            if (reads.HasAllRecordsFor(id)) return (location, clusterMask | record.SnapshotClusters, newest);
        }

        return (location, clusterMask, newest);
    }

    /// <summary>
    /// Builds the record for the new owner. A delete from below feature level 10 is not in the record, so it is derived from the first
    /// stored event.
    /// </summary>
    private async Task<(string PersistenceId, IdRecord Record)> BuildMovedRecordAsync(
        IdLocation location, long newestSnapshot, CancellationToken cancellationToken)
    {
        var (topology, cluster, id, record) = location;
        var reader = (await cluster.OpenReadsAsync(topology, isUrgent: IsForWrite, cancellationToken).AnyContext()).Reader;
        var (idEntry, _) = await reader.GetAsync(cluster.Keys.Id(id), cancellationToken).AnyContext();
        var persistenceId = id.Text ?? (idEntry is null ? "" : new PackedReader(idEntry).Text());
        if (record.IsSnapshotColocated)
        {
            // The record says that the snapshot which replaces the deleted events is in the same cluster, which is no longer true after the
            // move. Keep requiring a snapshot if one exists, or if a delete marker (a key that a delete leaves in a former owner) shows
            // that a newer snapshot in the new owner has replaced it. Otherwise the snapshot was deleted on purpose.
            var (deleteMarker, _) = await reader.GetAsync(cluster.Keys.DeleteMarkerKey(id), cancellationToken).AnyContext();
            record = record
                with { IsSnapshotColocated = false, NeedsSnapshot = newestSnapshot >= record.DeletedTo || deleteMarker is not null };
        }

        // Such a delete is recorded only in marker keys. If those show that a restore has lost the snapshot that replaced the events,
        // require that snapshot, so that a recovery fails instead of producing a wrong state.
        if (record is { DeletedTo: > 0, NeedsSnapshot: false }
            && await DeleteMarkers.FindLossAsync(topology, id, cancellationToken).AnyContext() is not null)
            record = record with { NeedsSnapshot = true };

        // The ID wrote no events in this cluster, so its link to the earlier cluster stays valid.
        if (record.Earlier?.Head == record.Head) return (persistenceId, record);

        var (oldest, _) = await reader.RangeAsync(cluster.Keys.Records(id, 0).ToRequest(1), cancellationToken).AnyContext();
        var beganHere = Head.DecodeEarlier(idEntry) == 0;

        // The ID wrote to this cluster and moved on before its record arrived here, so a delete may be recorded only in a still earlier
        // cluster. Carry that delete along, because the copied record counts as complete.
        if (record.Earlier is null && !beganHere)
        {
            var placement = await new MultiClusterEventReader(router, IsForWrite)
                .FindPlacementAsync(location, 1, record.Head, cancellationToken).AnyContext();
            if (placement.UnmovedRecord is { } unmoved)
                record = record.Delete(unmoved.DeletedTo, unmoved.DeletedWriter, needsSnapshot: true);
        }

        // If no event is left here, all are deleted. If the ID began here, the events before the first stored one are deleted. Otherwise
        // they may be in an earlier cluster, so nothing can be concluded.
        var deletedTo = oldest.Kvs is [var first]
            ? (beganHere ? EventRecord.TryDecode(first, out _)?.Events[0].SequenceNr - 1 : null) ?? 0
            : record.Head;
        if (deletedTo > record.DeletedTo)
        {
            var needsSnapshot = newestSnapshot >= deletedTo
                || await DeleteMarkers.FindLossAsync(topology, id, cancellationToken).AnyContext() is not null;
            record = record.Delete(deletedTo, writer: 0, needsSnapshot);
        }

        // Link the new record to the cluster with the earlier events, or to Nowhere if none are left.
        var clusterIndex = oldest.Kvs.Count == 0 && beganHere ? EarlierEvents.Nowhere : topology.Clusters.IndexOf(cluster);
        return (persistenceId, record with { Earlier = new(clusterIndex, record.Head, record.Writer, record.CreatedAt) });
    }
}
