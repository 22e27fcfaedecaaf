using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Implements Akka's <c>DeleteMessages</c>: deletes the events of a persistence ID up to a sequence number, in every cluster that holds
/// some of them.
/// </summary>
/// <remarks>
/// <para>In a journal on several clusters, an ID can move to another cluster (its owner) while its earlier events stay in the former
/// owners.</para>
/// <para>The delete must be recorded before events disappear, so that a recovery fails instead of producing a wrong state if a restore
/// later loses the snapshot that replaced them:</para>
/// <list type="number">
/// <item>Record the delete, and whether a snapshot replaces the events, in the owner's <see cref="IdRecord"/> (the ID's metadata).</item>
/// <item>In each former owner, record the same and delete its events.</item>
/// <item>Delete the owner's events.</item>
/// </list>
/// If only the owner has events, the record is updated in the same command that deletes them.
/// </remarks>
/// <param name="router">The journal.</param>
/// <param name="persistenceId">The persistence ID.</param>
/// <param name="actor">The actor that requested the delete, or null for a tool.</param>
internal sealed class IdDeleter(JournalRouter router, string persistenceId, Incarnation? actor)
{
    private readonly KeyName _id = KeyName.Of(persistenceId);

    /// <summary>Deletes the events up to <paramref name="to"/>, within the limit of <see cref="EventDeleter.Limit"/>.</summary>
    public Task DeleteAsync(long to, Func<long, bool>? mayExceed, CancellationToken cancellationToken) => router.RunAsync(
        async topology =>
        {
            var (location, limit) = actor is null
                ? (await IdLocation.FindAsync(topology, _id, isUrgent: false, cancellationToken).AnyContext(), long.MaxValue)
                : await actor.RequireForDeleteAsync(topology, cancellationToken).AnyContext();
            location.RequireNotErasing();
            to = EventDeleter.Limit(Math.Min(to, limit), location.Record.Head, mayExceed);
            if (to <= 0) return true;

            // The ID's record is still in a former owner, so move it to the current owner and start again.
            if (!location.IsAtOwner)
            {
                await new IdRecordMover(router).MoveAsync(topology, _id, cancellationToken).AnyContext();
                await router.SyncMapAsync(topology, topology.GetOwner(_id), cancellationToken).AnyContext();
                throw new StaleRouteException();
            }

            location = await new IdRecordMover(router).CompleteAsync(location, cancellationToken).AnyContext();
            await DeleteAsync(location, to, cancellationToken).AnyContext();
            return true;
        },
        cancellationToken);

    private async Task DeleteAsync(IdLocation location, long to, CancellationToken cancellationToken)
    {
        // If the actor's snapshot replaces the deleted events, it must still exist. The delete command checks a snapshot in the same
        // cluster itself, and any other snapshot is checked beforehand.
        var snapshot = actor?.Snapshot is { } known && known.SequenceNr >= to ? known : null;
        var step = new DeleteEventsStep(_id, location.Record.CreatedAt, to)
        {
            RequiresOwnership = true, Writer = await FindWriterHashAsync(location, to, cancellationToken).AnyContext(),
            NeedsSnapshot = snapshot is not null, ChecksSnapshot = snapshot?.IsIn(location.Cluster) == true,
        };
        if (snapshot is not null && !step.ChecksSnapshot) await RequireSnapshotAsync(snapshot, cancellationToken).AnyContext();

        var placement = await EventPlacement.FindAsync(location, from: 1, to, isUrgent: false, cancellationToken).AnyContext();
        var formerOwners = placement.Ranges.FindAll(range => range.Cluster != location.Topology.GetOwner(_id));
        var isRecorded = formerOwners.Count > 0;
        if (isRecorded) await SendAsync(location.Cluster, step, cancellationToken).AnyContext();
        foreach (var (cluster, record, _, last) in formerOwners)
        {
            // The former owner's record requires a snapshot, so that a recovery notices when a restore makes the owner forget the delete.
            var inFormer = new DeleteEventsStep(_id, record.CreatedAt, Math.Min(last, record.Head)) { NeedsSnapshot = true };
            if (inFormer.To == to) inFormer = inFormer with { Writer = step.Writer };
            await SendAsync(cluster, inFormer, cancellationToken).AnyContext();
            await DeleteInAsync(cluster, inFormer, isRecorded: true, cancellationToken).AnyContext();
        }

        await DeleteInAsync(location.Cluster, step, isRecorded || to <= location.Record.DeletedTo, cancellationToken).AnyContext();

        // Continue only if the delete covers all events in the former owners, whose last sequence number is Earlier.Head. The negated
        // comparison also returns if Earlier is null.
        if (!isRecorded || !(location.Record.Earlier?.Head <= to)) return;

        // All events in former owners are deleted, so the ID no longer depends on those clusters.
        var release = new ReleaseDependenciesStep(_id, location.Record.CreatedAt) { HasNoEarlierEvents = true };
        await location.Cluster.ChangeAsync(release, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Finds the writer (a hash of the actor incarnation) of the last deleted event, or zero. The record keeps it, so that a recovery can
    /// still reject a snapshot that has the same sequence number but was taken before the ID was erased and reused.
    /// </summary>
    private async Task<int> FindWriterHashAsync(IdLocation location, long to, CancellationToken cancellationToken)
    {
        if (actor?.FindLastEventUpTo(to) is { WriterHash: not 0 } lastEvent && lastEvent.SequenceNr == to) return lastEvent.WriterHash;
        var reader = new MultiClusterEventReader(router, isUrgent: false) { ToleratesHoles = true };
        var writer = 0;
        await foreach (var page in reader.ReadAsync(location, to, to, cancellationToken).AnyContext())
            writer = page.Find(stored => stored.SequenceNr == to)?.WriterHash ?? writer;
        return writer;
    }

    /// <summary>Deletes the events in one cluster, and records the delete there unless <paramref name="isRecorded"/> is set.</summary>
    private async Task DeleteInAsync(
        JournalClusterClient cluster, DeleteEventsStep step, bool isRecorded, CancellationToken cancellationToken)
    {
        var deleter = new EventDeleter(cluster.Store, router.Keys, (batch, trim) =>
        {
            isRecorded = true;
            return SendAsync(cluster, step with { Batch = batch, Trim = trim }, cancellationToken);
        });
        await deleter.DeleteAsync(_id, step.To, cancellationToken).AnyContext();
        if (!isRecorded) await SendAsync(cluster, step, cancellationToken).AnyContext();
    }

    private async Task SendAsync(JournalClusterClient cluster, DeleteEventsStep step, CancellationToken cancellationToken)
    {
        var result = await cluster.ChangeAsync(step, cancellationToken).AnyContext();
        if (result == ChangeResult.Outdated) throw RecordErrors.Changed();

        // NoSnapshot means that the cluster lacks the snapshot that should replace the events. That is a loss if the actor still relies on
        // a snapshot there. Otherwise the actor's snapshot has changed meanwhile, so the delete is retried.
        if (result != ChangeResult.NoSnapshot) return;
        if (actor!.Snapshot is { } known && known.IsIn(cluster)) throw RecordErrors.LostSnapshot(known.SequenceNr);
        throw new StaleRouteException();
    }

    /// <summary>
    /// Verifies that the snapshot still exists. If the actor itself has deleted or replaced it since this delete began, the delete is
    /// retried.
    /// </summary>
    private async Task RequireSnapshotAsync(KnownSnapshot snapshot, CancellationToken cancellationToken)
    {
        try
        {
            await snapshot.RequireAsync(_id, cancellationToken).AnyContext();
        }
        catch (QuorumException) when (actor!.Snapshot != snapshot)
        {
            throw new StaleRouteException();
        }
    }
}
