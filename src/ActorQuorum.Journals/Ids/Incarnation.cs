using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Ids;

/// <summary>
/// The basis of one running actor's state, from its recovery until it stops. Each write, snapshot and delete is checked against
/// that. So an actor that outlives an erasure or a restore cannot mix its state with the stored one. Any thread can use this class.
/// </summary>
internal sealed class Incarnation(string persistenceId)
{
    private volatile Tip _tip = new(Head: 0, Writer: 0);
    private volatile int _ownWriter;
    private EventMark _recovered;

    public string PersistenceId => persistenceId;

    /// <summary>Null until the actor has begun to recover from a journal in a quorum.</summary>
    public JournalRouter? Journal { get; private set; }

    /// <summary>Whether the actor has asked for its latest snapshot, so that it would have got any.</summary>
    public bool HasSoughtSnapshot { get; set; }

    /// <summary>The clusters of the snapshot store, once the actor has asked it.</summary>
    public JournalView? SnapshotView { get; set; }

    /// <summary>The snapshot that the actor has loaded or saved last, unless this process has deleted it.</summary>
    public KnownSnapshot? Snapshot
    {
        get => field is { } known && known.Deleted?.Contains(persistenceId, known) != true ? known : null;
        set;
    }

    public long Head => _tip.Head;

    public void OnRecovering(JournalRouter journal, IdRecord record)
    {
        _tip = new(record.Head, record.Writer);

        // No replay names the writer of a deleted event. A snapshot without that mark would fit any later life of the id.
        _recovered = new(record.Head, record.DeletedTo == record.Head ? record.DeletedWriter : 0);
        Journal = journal;
    }

    /// <summary>The recovery has found out who has written the last event.</summary>
    public void OnReplayed(EventMark last)
    {
        if (last.SequenceNr == _recovered.SequenceNr && last.Writer != 0) _recovered = last;
    }

    /// <summary>Stores a record, unless another writer has followed this actor. Its previous write must have completed.</summary>
    public async Task WriteAsync(SlicedWriter writer, RecordWrite write)
    {
        write.KnownWriter = _tip.Writer;
        _ownWriter = write.Writer;
        await writer.WriteAsync(write).AnyContext();
        _tip = new(write.LastSequenceNr, write.Writer);
    }

    /// <summary>Returns the last stored event in the state of a sequence number. A rejected write uses up numbers.</summary>
    public EventMark FindBasis(long sequenceNr)
    {
        var head = Math.Min(sequenceNr, _tip.Head);
        if (head > _recovered.SequenceNr) return new(head, _ownWriter);
        return head == _recovered.SequenceNr ? _recovered : new(head, Writer: 0);
    }

    /// <summary>Reads the record, and throws unless the stored events are still those of this actor.</summary>
    public async Task<IdPlace> RequireCurrentAsync(JournalView? view, CancellationToken cancellationToken) =>
        (await RequireAsync(view, mayBeContinued: false, cancellationToken).AnyContext()).Place;

    /// <summary>
    /// Does the same, but also accepts a writer that has continued this actor's events. An actor that deletes its events and its snapshots
    /// can stop before they are gone, and both deletes must still happen. They must end at the returned sequence number.
    /// </summary>
    public Task<(IdPlace Place, long Limit)> RequireForDeleteAsync(JournalView? view, CancellationToken cancellationToken) =>
        RequireAsync(view, mayBeContinued: true, cancellationToken);

    private async Task<(IdPlace Place, long Limit)> RequireAsync(
        JournalView? view, bool mayBeContinued, CancellationToken cancellationToken)
    {
        // A write of the actor can complete during the read.
        var known = _tip;
        var id = KeyName.Of(persistenceId);
        var place = await (view is null
            ? IdPlace.FindAsync(Journal!, id, isUrgent: false, cancellationToken)
            : IdPlace.FindAsync(Journal!, view, id, isUrgent: false, cancellationToken)).AnyContext();
        var stored = place.Record;
        var isOwn = stored.Writer == 0 || stored.Writer == known.Writer || stored.Writer == _ownWriter;
        if (isOwn && stored.Head >= known.Head && !stored.IsErasing) return (place, long.MaxValue);
        var last = FindBasis(known.Head);
        var isContinued = mayBeContinued && stored.Head > known.Head && last.Writer != 0
            && await new ChainReader(Journal!, isUrgent: false).ConfirmsAsync(place, last, cancellationToken).AnyContext();
        return isContinued ? (place, known.Head) : throw RecordErrors.Unexpected(stored, known.Head);
    }

    private sealed record Tip(long Head, int Writer);
}
