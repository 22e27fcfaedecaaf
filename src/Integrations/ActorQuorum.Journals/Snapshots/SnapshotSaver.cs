using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Snapshots;

/// <summary>
/// Saves an Akka.Persistence snapshot in the cluster that owns its persistence ID, unless the events that it was built from have been
/// erased or lost. If the ID's record is in the same cluster, the check is part of the saving transaction. Otherwise it runs before and
/// after the save.
/// </summary>
internal sealed class SnapshotSaver(MultiClusterSnapshots snapshots)
{
    private readonly JournalRouter _router = snapshots.Router;

    /// <summary>Saves a snapshot, recording and checking the last event of the actor's state.</summary>
    /// <param name="persistenceId">The persistence ID.</param>
    /// <param name="sequenceNr">The snapshot's sequence number.</param>
    /// <param name="snapshot">The snapshot with its complete payload.</param>
    /// <param name="actor">The actor that saves it, or null for a tool.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public Task SaveAsync(
        string persistenceId, long sequenceNr, SnapshotManifest snapshot, Incarnation? actor, CancellationToken cancellationToken)
    {
        var id = KeyName.Of(persistenceId);
        if (actor?.Journal is not { } journal) return SaveAsync(id, sequenceNr, snapshot, actor, check: null, cancellationToken);
        var manifest = snapshot with
        {
            LastEvent = actor.FindLastEventUpTo(sequenceNr), Journal = journal.Keys.Prefix, LongId = id.IsHashed ? persistenceId : "",
        };
        return SaveAsync(id, sequenceNr, manifest, actor, CheckAsync, cancellationToken);

        async Task<IdLocation> CheckAsync()
        {
            // If the actor has no events, only its previous snapshot can show that the ID has not been erased.
            if (actor.Head == 0 && actor.Snapshot is { } previous) await previous.RequireAsync(id, cancellationToken).AnyContext();
            return await actor.RequireCurrentAsync(topology: null, cancellationToken).AnyContext();
        }
    }

    /// <summary>Saves a snapshot with a check that the caller supplies.</summary>
    /// <param name="id">The persistence ID.</param>
    /// <param name="sequenceNr">The snapshot's sequence number.</param>
    /// <param name="snapshot">The snapshot with its complete payload.</param>
    /// <param name="actor">The actor whose current snapshot is updated, or null.</param>
    /// <param name="check">Reads the ID's record, and throws unless the snapshot matches it. Null skips the check.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public Task SaveAsync(
        KeyName id, long sequenceNr, SnapshotManifest snapshot, Incarnation? actor, Func<Task<IdLocation>>? check,
        CancellationToken cancellationToken) => _router.RunAsync(
        async topology =>
        {
            var owner = topology.GetOwner(id);
            if (owner.HasMap) await _router.SyncMapAsync(topology, owner, cancellationToken).AnyContext();
            var location = check is null ? null : await check().AnyContext();
            var isBesideRecord = location?.Cluster == owner;
            var conditions = isBesideRecord ? GetConditions(location!, actor?.Snapshot) : [];
            var createdAt = await snapshots.Open(owner)
                .TrySaveAsync(id, sequenceNr, snapshot, conditions, isBesideRecord ? null : check, cancellationToken).AnyContext();

            // A null createdAt means that a condition of the save was false, in which case the check throws the specific error if there is
            // one.
            if (check is not null && (createdAt is null || !isBesideRecord))
                await CheckAgainAsync(owner, id, sequenceNr, createdAt, check).AnyContext();
            if (owner.HasMap) await _router.VerifyAsync(owner, cancellationToken).AnyContext();
            if (createdAt is null) throw SnapshotUploads.Interrupted();
            actor?.Snapshot = snapshots.ToKnown(topology.Clusters.IndexOf(owner), sequenceNr, createdAt.Value, snapshot);
            return true;
        },
        cancellationToken);

    /// <summary>
    /// Requires that the ID's record has not been recreated, has not lost events and is not being erased. Concurrent appends are allowed.
    /// </summary>
    private static List<Compare> GetConditions(IdLocation location, KnownSnapshot? previous)
    {
        var (_, cluster, id, record) = location;
        var head = cluster.Keys.Head(id);

        // An ID without events has no record to compare, so require the actor's previous snapshot instead, if that is in this cluster.
        if (record.Head == 0)
            return previous?.IsIn(cluster) == true
                ? [StoreCondition.CreatedAt(cluster.Keys.Snapshot(id, previous.SequenceNr), previous.CreatedAt)]
                : [];

        // A record that is being erased compares above every sequence number, so the upper bound excludes it.
        return
        [
            StoreCondition.CreatedAt(head, record.CreatedAt),
            Txn.HasHeadAtLeast(head, record.Head),
            Txn.HasHeadAtMost(head, long.MaxValue - 1),
        ];
    }

    /// <summary>
    /// Repeats the check after the save, because no transaction spans two clusters, and deletes the new snapshot if the ID was erased
    /// meanwhile.
    /// </summary>
    private async Task CheckAgainAsync(
        JournalClusterClient owner, KeyName id, long sequenceNr, long? createdAt, Func<Task<IdLocation>> check)
    {
        try
        {
            await check().AnyContext();
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused && createdAt is not null)
        {
            var stored = snapshots.Open(owner);
            var justSaved = SnapshotCriteria.All with { MinSequenceNr = sequenceNr, MaxSequenceNr = sequenceNr };
            await foreach (var listed in stored.ListAsync(owner.Reader, id, justSaved, CancellationToken.None).AnyContext())
                if (listed.ModifiedAt == createdAt)
                    await stored.TryDeleteAsync(id, listed, condition: null, CancellationToken.None).AnyContext();
            throw;
        }
    }
}
