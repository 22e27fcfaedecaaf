using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Tracks which events and snapshot one running persistent actor has built its state from, between its recovery and its stop. The journal
/// and snapshot plugins check each write, snapshot and delete against it, so that an actor that outlives an erasure or a restore from
/// backup cannot mix its state with a different stored history. Any thread can use this class.
/// </summary>
internal sealed class Incarnation(string persistenceId)
{
    private volatile LastEvent _lastEvent = new(Head: 0, Writer: 0);

    /// <summary>This actor's writer fingerprint (a hash of its writer GUID), or zero before its first write.</summary>
    private volatile int _ownWriter;
    private EventFingerprint _recovered;

    public string PersistenceId => persistenceId;

    /// <summary>The journal that the actor recovers from. Null until it begins to recover from an ActorQuorum journal.</summary>
    public JournalRouter? Journal { get; private set; }

    /// <summary>Whether the actor has requested its latest snapshot, so that having none means that none exists.</summary>
    public bool HasRequestedSnapshot { get; set; }

    /// <summary>
    /// The snapshot store's routing table (its list of clusters) when the actor last loaded a snapshot, or null before that.
    /// </summary>
    public JournalView? SnapshotView { get; set; }

    /// <summary>
    /// The snapshot that the actor last loaded or saved. Null if there is none, or if this process has since deleted it on purpose.
    /// </summary>
    public KnownSnapshot? Snapshot
    {
        get => field is { } known && known.Deleted?.Contains(persistenceId, known) != true ? known : null;
        set;
    }

    /// <summary>The highest sequence number that this actor knows to be stored.</summary>
    public long Head => _lastEvent.Head;

    public void OnRecovering(JournalRouter journal, IdRecord record)
    {
        _lastEvent = new(record.Head, record.Writer);

        // A deleted event is not replayed, so take its writer from the record. Without a writer, a snapshot would also match a later
        // history of the same persistence ID.
        _recovered = new(record.Head, record.DeletedTo == record.Head ? record.DeletedWriter : 0);
        Journal = journal;
    }

    /// <summary>Records the writer of the last recovered event, once the replay or the snapshot has revealed it.</summary>
    public void OnReplayed(EventFingerprint last)
    {
        if (last.SequenceNr == _recovered.SequenceNr && last.Writer != 0) _recovered = last;
    }

    /// <summary>
    /// Appends events, unless another writer has appended since this actor's last event. The previous write must have completed.
    /// </summary>
    public async Task WriteAsync(SlicedWriter writer, RecordWrite write)
    {
        write.KnownWriter = _lastEvent.Writer;
        _ownWriter = write.Writer;
        await writer.WriteAsync(write).AnyContext();
        _lastEvent = new(write.LastSequenceNr, write.Writer);
    }

    /// <summary>
    /// Returns the last stored event that the actor's state at <paramref name="sequenceNr"/> includes. Its number can be lower, because
    /// rejected writes consume sequence numbers.
    /// </summary>
    public EventFingerprint FindBasis(long sequenceNr)
    {
        var head = Math.Min(sequenceNr, _lastEvent.Head);
        if (head > _recovered.SequenceNr) return new(head, _ownWriter);
        return head == _recovered.SequenceNr ? _recovered : new(head, Writer: 0);
    }

    /// <summary>Reads the persistence ID's record, and throws unless the stored events are still the ones that this actor knows.</summary>
    public async Task<IdLocation> RequireCurrentAsync(JournalView? view, CancellationToken cancellationToken) =>
        (await RequireAsync(view, mayBeContinued: false, cancellationToken).AnyContext()).Place;

    /// <summary>
    /// Like <see cref="RequireCurrentAsync"/>, but also accepts that a later incarnation has continued this actor's events, because an
    /// actor can request deletes and stop before they run. The delete must not go beyond the returned sequence number.
    /// </summary>
    public Task<(IdLocation Place, long Limit)> RequireForDeleteAsync(JournalView? view, CancellationToken cancellationToken) =>
        RequireAsync(view, mayBeContinued: true, cancellationToken);

    private async Task<(IdLocation Place, long Limit)> RequireAsync(
        JournalView? view, bool mayBeContinued, CancellationToken cancellationToken)
    {
        // Capture the last known event first, because one of the actor's writes can complete during the read.
        var known = _lastEvent;
        var id = KeyName.Of(persistenceId);
        var location = await (view is null
            ? IdLocation.FindAsync(Journal!, id, isUrgent: false, cancellationToken)
            : IdLocation.FindAsync(Journal!, view, id, isUrgent: false, cancellationToken)).AnyContext();
        var stored = location.Record;

        // The last stored event is accepted if its writer is unknown (zero), is the one that this actor last saw, or is this actor itself.
        var isOwn = stored.Writer == 0 || stored.Writer == known.Writer || stored.Writer == _ownWriter;
        if (isOwn && stored.Head >= known.Head && !stored.IsErasing) return (location, long.MaxValue);
        var last = FindBasis(known.Head);
        var isContinued = mayBeContinued && stored.Head > known.Head && last.Writer != 0
            && await new ChainReader(Journal!, isUrgent: false).ConfirmsAsync(location, last, cancellationToken).AnyContext();
        return isContinued ? (location, known.Head) : throw RecordErrors.Unexpected(stored, known.Head);
    }

    private sealed record LastEvent(long Head, int Writer);
}
