using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.Ids;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Snapshots;

/// <summary>Saves a snapshot in the cluster that has its slice, unless its events have been erased or lost.</summary>
internal sealed class SnapshotSaver(SlicedSnapshots snapshots)
{
    private readonly JournalRouter _router = snapshots.Router;

    /// <param name="persistenceId">The persistence id.</param>
    /// <param name="sequenceNr">The snapshot's number.</param>
    /// <param name="whole">The snapshot with all its bytes.</param>
    /// <param name="actor">The actor that saves it, or null for a tool.</param>
    /// <param name="cancellationToken">Stops the work.</param>
    public Task SaveAsync(
        string persistenceId, long sequenceNr, SnapshotManifest whole, Incarnation? actor, CancellationToken cancellationToken)
    {
        var id = KeyName.Of(persistenceId);
        if (actor?.Journal is not { } journal) return SaveAsync(id, sequenceNr, whole, actor, check: null, cancellationToken);
        var manifest = whole with
        {
            Basis = actor.FindBasis(sequenceNr), Journal = journal.Keys.Prefix, LongId = id.IsHashed ? persistenceId : "",
        };
        return SaveAsync(id, sequenceNr, manifest, actor, CheckAsync, cancellationToken);

        async Task<IdPlace> CheckAsync()
        {
            // Without events, only its previous snapshot shows that the id has not been erased.
            if (actor.Head == 0 && actor.Snapshot is { } previous) await previous.RequireAsync(id, cancellationToken).AnyContext();
            return await actor.RequireCurrentAsync(view: null, cancellationToken).AnyContext();
        }
    }

    /// <param name="id">The persistence id.</param>
    /// <param name="sequenceNr">The snapshot's number.</param>
    /// <param name="whole">The snapshot with all its bytes.</param>
    /// <param name="actor">Learns of the snapshot, unless it is null.</param>
    /// <param name="check">Reads the id's record, and throws unless the snapshot fits it. Null checks nothing.</param>
    /// <param name="cancellationToken">Stops the work.</param>
    public Task SaveAsync(
        KeyName id, long sequenceNr, SnapshotManifest whole, Incarnation? actor, Func<Task<IdPlace>>? check,
        CancellationToken cancellationToken) => _router.RunAsync(
        async view =>
        {
            var owner = view.GetOwner(id);
            if (owner.IsMapped) await _router.AgreeAsync(view, owner, cancellationToken).AnyContext();
            var place = check is null ? null : await check().AnyContext();
            var isBesideRecord = place?.Part == owner;
            var conditions = isBesideRecord ? GetConditions(place!, actor?.Snapshot) : [];
            var createdAt = await snapshots.Open(owner)
                .TrySaveAsync(id, sequenceNr, whole, conditions, isBesideRecord ? null : check, cancellationToken).AnyContext();
            if (check is not null && (createdAt is null || !isBesideRecord))
                await CheckAgainAsync(owner, id, sequenceNr, createdAt, check).AnyContext();
            if (owner.IsMapped) await _router.VerifyAsync(owner, cancellationToken).AnyContext();
            if (createdAt is null) throw SnapshotUploads.Interrupted();
            actor?.Snapshot = snapshots.ToKnown(view.Parts.IndexOf(owner), sequenceNr, createdAt.Value, whole);
            return true;
        },
        cancellationToken);

    /// <summary>The record must be the same one, with no fewer events and no erasure. Appends may have changed it.</summary>
    private static List<Compare> GetConditions(IdPlace place, KnownSnapshot? previous)
    {
        var (_, part, id, record) = place;
        var head = part.Keys.Head(id);
        if (record.Head == 0)
            return previous?.IsIn(part) == true ? [Txn.CreatedAt(part.Keys.Snapshot(id, previous.SequenceNr), previous.CreatedAt)] : [];
        return [Txn.CreatedAt(head, record.CreatedAt), Txn.HasHeadFrom(head, record.Head), Txn.HasHeadTo(head, long.MaxValue - 1)];
    }

    /// <summary>No transaction spans two clusters. So a snapshot whose id was erased during the save is taken back.</summary>
    private async Task CheckAgainAsync(JournalPart owner, KeyName id, long sequenceNr, long? createdAt, Func<Task<IdPlace>> check)
    {
        try
        {
            await check().AnyContext();
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused && createdAt is not null)
        {
            var stored = snapshots.Open(owner);
            var own = SnapshotCriteria.All with { MinSequenceNr = sequenceNr, MaxSequenceNr = sequenceNr };
            await foreach (var listed in stored.ListAsync(new(owner.Other), id, own, CancellationToken.None).AnyContext())
                if (listed.ModifiedAt == createdAt)
                    await stored.TryDeleteAsync(id, listed, condition: null, CancellationToken.None).AnyContext();
            throw;
        }
    }
}
