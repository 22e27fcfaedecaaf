using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Implements <c>aq journal erase</c>: removes every trace of a persistence ID from all clusters of a journal. Those are the ID's owner
/// (the cluster that stores its new events) and the clusters that owned it earlier.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Wait for the projections that still need the ID's events.</item>
/// <item>Mark the ID's <see cref="IdRecord"/> as being erased in each cluster, starting with the owner, which also leaves a notice for
/// each projection.</item>
/// <item>Delete the snapshots, events, index entries and finally the record in each cluster, ending with the owner (see
/// <see cref="IdDataEraser"/>). For a repair, the owner keeps a record that blocks the ID until its import.</item>
/// <item>Optionally, wait until every member has purged the bytes from its files.</item>
/// </list>
/// Because the owner's record is marked first and deleted last, an interrupted erasure leaves an ID that can neither recover nor write
/// until it is erased again.
/// </remarks>
internal sealed class IdEraser(JournalRouter router, string persistenceId)
{
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(500);

    private readonly KeyName _id = KeyName.Of(persistenceId);
    private readonly PersistenceKeys _keys = router.Keys;
    private readonly ErasureBarrier _projections = new(router, persistenceId);
    private readonly IdDataEraser _data = new(router.Keys, KeyName.Of(persistenceId));

    /// <summary>For a repair, the <see cref="Repair.Tags"/> of the erased events.</summary>
    private long _tags;

    /// <summary>The snapshot store, if it has its own key prefix.</summary>
    public JournalRouter? Snapshots { get; init; }

    /// <summary>
    /// Set for a repair, which imports the exported events again after an edit. It throws if the export lacks any data of the ID, and is
    /// called after the wait for projections, because the ID's actor can write until then.
    /// </summary>
    public Func<Task>? RequireExportedAsync { get; init; }

    /// <summary>Deletes the snapshots in a third-party snapshot store. It is called while the persistence ID cannot recover.</summary>
    public Func<Task>? EraseExternalSnapshotsAsync { get; init; }

    /// <summary>Called with a cluster's name and the members that have not purged their files yet, whenever that list changes.</summary>
    public Action<string, IReadOnlyList<string>>? OnWaiting { get; init; }

    /// <summary>Erases the persistence ID, and returns what was removed.</summary>
    /// <param name="waitsForFiles">Whether to wait until no member has the data in its files.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<ErasedId> EraseAsync(bool waitsForFiles, CancellationToken cancellationToken)
    {
        var clusters = await router.RunAsync(
            topology => EraseJournalAndSnapshotsAsync(topology, waitsForFiles, cancellationToken), cancellationToken)
            .AnyContext();
        var erasedAt = Scheduler.Time.GetUtcNow();
        if (waitsForFiles)
        {
            await _projections.WaitForNoticesAsync(router.Topology!.GetOwner(_id), cancellationToken).AnyContext();
            await Task.WhenAll(clusters.Select(cluster => PurgeAsync(cluster, cancellationToken))).AnyContext();
        }

        return new()
        {
            Events = _data.Events, Snapshots = _data.Snapshots, Clusters = [.. clusters.Select(cluster => cluster.Name).Distinct()],
            ErasedAt = erasedAt, HasLeftFiles = waitsForFiles, OvertakenProjections = [.. _projections.Overtaken],
            ProjectionsWithoutCallback = [.. _projections.WithoutCallback], PendingProjections = [.. _projections.Pending],
        };
    }

    /// <summary>
    /// Erases the snapshot store and then the journal. If the ID moves to another cluster meanwhile, the router runs this whole method
    /// again, because the ID may have been reused and may have saved a new snapshot.
    /// </summary>
    private async Task<List<JournalClusterClient>> EraseJournalAndSnapshotsAsync(
        JournalTopology topology, bool searchesIndexes, CancellationToken cancellationToken)
    {
        // Mark the records once, before the snapshots are erased. If they were marked again afterwards, the mark could hit an ID that was
        // reused in between, and erase its new events but not its new snapshots.
        await MarkAsErasingAsync(topology, cancellationToken).AnyContext();
        if (Snapshots is not { } store) return await EraseAsync(topology, searchesIndexes, cancellationToken).AnyContext();
        var eraser = new IdEraser(store, persistenceId);
        var clusters = await store.RunAsync(snapshotTopology => eraser.EraseJournalAndSnapshotsAsync(
            snapshotTopology, searchesIndexes: false, cancellationToken), cancellationToken)
            .AnyContext();
        _data.Snapshots += eraser._data.Snapshots;
        return [.. await EraseAsync(topology, searchesIndexes, cancellationToken).AnyContext(), .. clusters];
    }

    /// <summary>Marks the records as being erased, starting with the owner's.</summary>
    private async Task MarkAsErasingAsync(JournalTopology topology, CancellationToken cancellationToken)
    {
        var owners = topology.GetOwnerHistory(_id);

        // Each stored slice assignment must agree with the topology, so that the erasure misses no cluster.
        foreach (var cluster in owners) await router.ConfirmAsync(topology, cluster, cancellationToken).AnyContext();
        await new IdRecordMover(router).CompleteMovesToOwnerAsync(_id, cancellationToken).AnyContext();
        foreach (var cluster in owners) await _projections.WaitAsync(cluster, cancellationToken).AnyContext();
        long? exportedAt = RequireExportedAsync is { } compare ? await CompareAsync(owners, compare, cancellationToken).AnyContext() : null;
        foreach (var cluster in owners)
        {
            if (cluster == owners[0]) await AnnounceAsync(cluster, exportedAt, cancellationToken).AnyContext();
            else await cluster.ChangeAsync(new BeginErasureStep(_id, RequiresOwnership: false), cancellationToken).AnyContext();
        }

        foreach (var cluster in owners) await _projections.RecordOvertakenAsync(cluster, cancellationToken).AnyContext();
    }

    private async Task AnnounceAsync(JournalClusterClient owner, long? exportedAt, CancellationToken cancellationToken)
    {
        var result = await owner.ChangeAsync(new AnnounceErasureStep(persistenceId, _id, exportedAt), cancellationToken).AnyContext();
        if (result == ChangeResult.Outdated) throw IdDataEraser.CreateConcurrentChangeError("stored more events");
    }

    /// <summary>
    /// Compares the ID with its export, and collects the tags of its events. Returns the revision that the owner's record had before.
    /// </summary>
    private async Task<long> CompareAsync(
        IReadOnlyList<JournalClusterClient> owners, Func<Task> compareAsync, CancellationToken cancellationToken)
    {
        var (head, _) = await owners[0].Reader.GetAsync(_keys.Head(_id), cancellationToken).AnyContext();
        await compareAsync().AnyContext();

        // An interrupted erasure has already removed some events.
        if (head is { Value.Span: [IdRecord.ErasingFormat, ..] }) _tags = Repair.AnyTag;
        foreach (var cluster in owners)
        {
            var pages = new EventReader(cluster.Reader, _keys).ReadAsync(_id, 1, long.MaxValue, cancellationToken);
            await foreach (var tag in pages.SelectMany(page => page.SelectMany(stored => stored.Tags).Distinct()).AnyContext())
                _tags |= Repair.Hash(tag);
        }

        return head?.ModRevision ?? 0;
    }

    /// <summary>Erases the oldest cluster first, so that the owner's marked record blocks the ID until the last step.</summary>
    private async Task<List<JournalClusterClient>> EraseAsync(
        JournalTopology topology, bool searchesIndexes, CancellationToken cancellationToken)
    {
        if (EraseExternalSnapshotsAsync is { } erase) await erase().AnyContext();
        var owners = topology.GetOwnerHistory(_id).Reverse().ToList();
        var repairedIn = RequireExportedAsync is null ? null : owners[^1];
        foreach (var cluster in owners)
            await _data.EraseAsync(cluster, keepsRecord: cluster == repairedIn, searchesIndexes, cancellationToken).AnyContext();
        if (repairedIn is not null
            && await repairedIn.ChangeAsync(new AwaitRepairStep(_id, _tags), cancellationToken).AnyContext() != ChangeResult.Done)
            throw IdDataEraser.CreateConcurrentChangeError("been erased for good");
        await router.ConfirmAsync(topology, owners[^1], cancellationToken).AnyContext();
        return owners;
    }

    /// <summary>Asks a cluster to rewrite its files without the deleted data, and polls until every member has done so.</summary>
    private async Task PurgeAsync(JournalClusterClient cluster, CancellationToken cancellationToken)
    {
        var revision = 0L;
        List<string> reported = [];
        while (true)
        {
            try
            {
                // With revision 0 the command starts the purge, and with the returned revision it reports the unfinished members.
                if (revision == 0) revision = RevisionResponse.Read(await SendAsync().AnyContext());
                var unfinished = JournalPurge.ReadReport((await SendAsync().AnyContext()).Span);
                if (unfinished.Count == 0) return;
                if (!unfinished.SequenceEqual(reported)) OnWaiting?.Invoke(cluster.Name, unfinished);
                reported = unfinished;
            }
            catch (QuorumException e) when (e.IsTemporary || e.Error == QuorumError.OutcomeUnknown)
            {
                // Both commands are idempotent, so retry.
            }

            await Task.Delay(s_pollInterval, Scheduler.Time, cancellationToken).AnyContext();
        }

        Task<ReadOnlyMemory<byte>> SendAsync() =>
            cluster.UnqueuedStore.ExecuteAsync(
                CommandKind.PurgeJournal, new JournalPurge(cluster.Keys, revision).Encode(), cancellationToken);
    }
}
