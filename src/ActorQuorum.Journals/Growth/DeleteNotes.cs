using System.Diagnostics.CodeAnalysis;
using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Growth;

/// <summary>
/// An actor deletes old events and snapshots because it has newer ones. If those are in another cluster, a restore can lose them and leave
/// the delete in force. So both clusters get a <see cref="DeleteNote"/> first, and a recovery can see that one of the two is lost.
/// From feature level 10, the records of the id say that instead. Notes remain for earlier clusters, and for what earlier programs delete.
/// </summary>
internal static class DeleteNotes
{
    /// <summary>Call this before a delete in a cluster that has sealed the id's slice.</summary>
    public static async Task WriteAsync(JournalView view, JournalPart former, KeyName id, CancellationToken cancellationToken)
    {
        var owner = view.GetOwner(id);
        var note = new DeleteNote(owner.Keys, id, view.Parts.IndexOf(owner), Revision: 0);
        var revision = await SendAsync(owner, note, cancellationToken).AnyContext();
        await SendAsync(former, note with { Revision = revision }, cancellationToken).AnyContext();
    }

    /// <summary>Returns an error if a cluster has lost the state that a delete in an earlier one has relied on.</summary>
    public static async Task<QuorumException?> FindLossAsync(JournalView view, KeyName id, CancellationToken cancellationToken)
    {
        foreach (var former in view.GetChain(id).Skip(1))
        {
            var key = former.Keys.Note(id);
            if ((await new StoreReader(former.Urgent).GetAsync(key, cancellationToken).AnyContext()).Entry is not { } stored) continue;
            var (cluster, revision) = DeleteNote.Decode(stored);

            // A note of a cluster that the view lacks is newer than the recovery.
            if (revision == 0 || cluster < 0 || cluster >= view.Parts.Length) continue;
            var later = view.Parts[(int)cluster];
            var (own, _) = await new StoreReader(later.Urgent).GetAsync(key, cancellationToken).AnyContext();
            if ((own?.ModRevision ?? 0) < revision) return ClusterErrors.LostReplacement([later], former);
        }

        return null;
    }

    /// <summary>Also asks a snapshot store with a prefix of its own, which has the notes of its deletes.</summary>
    public static async Task<QuorumException?> FindLossAsync(IdPlace place, JournalView? snapshots, CancellationToken cancellationToken) =>
        await FindLossAsync(place.View, place.Id, cancellationToken).AnyContext()
        ?? (HasOwnPrefix(snapshots, place) ? await FindSnapshotLossAsync(place, snapshots, cancellationToken).AnyContext() : null);

    /// <summary>
    /// Does the same for an earlier release's delete that a move has copied into the record. The move sees neither the new owner's
    /// snapshots nor those under another prefix, so that record can lack its need for one.
    /// </summary>
    public static async Task<QuorumException?> FindMovedLossAsync(
        IdPlace place, long snapshotAt, JournalView? snapshots, CancellationToken cancellationToken)
    {
        var (view, _, id, record) = place;
        if (record.NeedsSnapshot || record.DeletedWriter != 0 || snapshotAt >= record.DeletedTo) return null;
        if (place.IsAtOwner && (!HasOwnPrefix(snapshots, place) || record.DeletedTo > record.Earlier?.Head)) return null;
        if (await FindLossAsync(place, snapshots, cancellationToken).AnyContext() is { } loss) return loss;
        if (record.Earlier is not { } earlier) return null;

        // The move has also stored the delete where it found it. A restore from before that can have lost the snapshot.
        foreach (var former in view.GetChain(id).Skip(1))
        {
            var (stored, _) = await new StoreReader(former.Urgent).GetAsync(former.Keys.Head(id), cancellationToken).AnyContext();
            var found = IdRecord.Decode(stored);
            var isOriginal = earlier.AreIn(found) && found.Earlier?.Head != found.Head;
            if (isOriginal && found.DeletedTo >= Math.Min(record.DeletedTo, earlier.Head)) return null;
        }

        return RecordErrors.MissingSnapshot(record.DeletedTo);
    }

    /// <summary>A restore can bring back an erased life. If only the snapshot store has left that cluster, the events come alone.</summary>
    private static async Task<QuorumException?> FindSnapshotLossAsync(IdPlace place, JournalView view, CancellationToken cancellationToken)
    {
        var id = place.Id;
        if (await FindLossAsync(view, id, cancellationToken).AnyContext() is { } loss) return loss;
        var owner = view.GetOwner(id);
        var asked = view.GetChain(id).ToList();
        if (asked.Count > 1 && owner.Share?.IsSettled(Slices.Of(id)) == true)
        {
            var (stored, _) = await new StoreReader(owner.Urgent).GetAsync(owner.Keys.Head(id), cancellationToken).AnyContext();
            var named = IdRecord.Decode(stored).SnapshotClusters;
            asked.RemoveAll(part => (named & (1L << view.Parts.IndexOf(part))) == 0);
        }

        var withEvents = place.View.GetChain(id).Select(part => part.Name);
        foreach (var former in view.Parts.TakeWhile(part => part != owner).Except(asked).IntersectBy(withEvents, part => part.Name))
        {
            var hidden = await new StoreReader(former.Urgent).FindFirstAsync(former.Keys.Snapshots(id, 0), cancellationToken).AnyContext();
            if (hidden is not null) return RecordErrors.ForeignSnapshot(PersistenceKeys.GetSnapshotSequenceNr(hidden));
        }

        return null;
    }

    private static bool HasOwnPrefix([NotNullWhen(true)] JournalView? snapshots, IdPlace place) =>
        snapshots is not null && snapshots.Parts[0].Keys.Prefix != place.Part.Keys.Prefix;

    private static async Task<long> SendAsync(JournalPart part, DeleteNote note, CancellationToken cancellationToken)
    {
        var answer = await part.Other.TrySendAsync(CommandKind.NoteDelete, note.Encode(), cancellationToken).AnyContext();
        return RevisionAnswer.Read(answer ?? throw CommandSender.LacksClusters($"cluster '{part.Name}'"));
    }
}
