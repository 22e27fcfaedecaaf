using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Tracks which events and snapshot one running persistent actor has built its state from, between its recovery and its stop. Any thread
/// can use this class.
/// </summary>
/// <remarks>
/// <para>A persistence ID's stored history can be replaced while its actor runs, either by a restore from backup, or by an erasure (which
/// removes all data of the ID) followed by new writes. The journal and snapshot plugins therefore check each write, snapshot and delete
/// against this class.</para>
/// <para>Two histories can have the same sequence numbers, so an event is identified by its sequence number and its writer: a hash of the
/// writer GUID of the actor that stored it, or zero if that is unknown. The journal keeps both values for the ID's last event in an
/// <see cref="IdRecord"/>, as <c>Head</c> and <c>Writer</c>.</para>
/// </remarks>
internal sealed class Incarnation(string persistenceId)
{
    /// <summary>
    /// What this actor expects the ID's record to say: the values read at recovery, and later those of its own last write.
    /// </summary>
    private volatile ExpectedHead _expected = new(HighestSequenceNr: 0, WriterHash: 0);

    /// <summary>
    /// The writer of this actor's own events, or zero before its first write. It is set before the write is sent, so it also identifies a
    /// write that is stored but not yet acknowledged.
    /// </summary>
    private volatile int _ownWriterHash;

    /// <summary>
    /// The last event that existed at recovery, which an earlier actor wrote. Its writer is zero until the recovery has found it out.
    /// Unlike <see cref="_expected"/>, it stays the same when this actor writes.
    /// </summary>
    private EventFingerprint _recovered;

    public string PersistenceId => persistenceId;

    /// <summary>The journal that the actor recovers from. Null until it begins to recover from an ActorQuorum journal.</summary>
    public JournalRouter? Journal { get; private set; }

    /// <summary>
    /// Whether the actor asked for its latest snapshot without restricting the selection. Only then does a null <see cref="Snapshot"/> mean
    /// that the store has no snapshot, because an actor can also choose to recover without one.
    /// </summary>
    public bool HasRequestedSnapshot { get; set; }

    /// <summary>The snapshot store's map of clusters when the actor last loaded a snapshot, or null before that.</summary>
    public JournalTopology? SnapshotTopology { get; set; }

    /// <summary>
    /// The snapshot that the actor last loaded or saved. Null if there is none, or if this process has since deleted it on purpose.
    /// </summary>
    public KnownSnapshot? Snapshot
    {
        get => field is { } known && known.Deleted?.Contains(persistenceId, known) != true ? known : null;
        set;
    }

    /// <summary>The highest sequence number that this actor knows to be stored.</summary>
    public long Head => _expected.HighestSequenceNr;

    public void OnRecovering(JournalRouter journal, IdRecord record)
    {
        _expected = new(record.Head, record.Writer);

        // The replay normally reveals the last event's writer (see OnReplayed). If all events are deleted, nothing is replayed, so take the
        // writer from the record. The actor's next snapshot stores that writer, and with zero it could not be told apart from a snapshot of
        // another history that reaches the same sequence number.
        _recovered = new(record.Head, record.DeletedTo == record.Head ? record.DeletedWriter : 0);
        Journal = journal;
    }

    /// <summary>Records the writer of the last recovered event, once the replay or the snapshot has revealed it.</summary>
    public void OnReplayed(EventFingerprint last)
    {
        if (last.SequenceNr == _recovered.SequenceNr && last.WriterHash != 0) _recovered = last;
    }

    /// <summary>
    /// Appends events, unless another writer has appended since this actor's last event. The previous write must have completed.
    /// </summary>
    public async Task WriteAsync(MultiClusterWriter writer, RecordWrite write)
    {
        write.KnownWriterHash = _expected.WriterHash;
        _ownWriterHash = write.WriterHash;
        await writer.WriteAsync(write).AnyContext();
        _expected = new(write.LastSequenceNr, write.WriterHash);
    }

    /// <summary>
    /// Returns the last stored event that a snapshot at <paramref name="sequenceNr"/> includes. The
    /// event's number can be lower, because rejected writes consume sequence numbers.
    /// </summary>
    public EventFingerprint FindLastEventUpTo(long sequenceNr)
    {
        var head = Math.Min(sequenceNr, _expected.HighestSequenceNr);

        // This actor wrote all events after the recovered one. The writers of the events before the recovered one are unknown.
        if (head > _recovered.SequenceNr) return new(head, _ownWriterHash);
        return head == _recovered.SequenceNr ? _recovered : new(head, WriterHash: 0);
    }

    /// <summary>Reads the persistence ID's record, and throws unless the stored events are still the ones that this actor knows.</summary>
    /// <param name="topology">The map of clusters to route the read by, or null for the journal's current map.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    public async Task<IdLocation> RequireCurrentAsync(JournalTopology? topology, CancellationToken cancellationToken) =>
        (await RequireAsync(topology, mayBeContinued: false, cancellationToken).AnyContext()).Location;

    /// <summary>
    /// Like <see cref="RequireCurrentAsync"/>, but also accepts that a restarted actor has appended to this actor's events, because an
    /// actor can request a delete and stop before it runs.
    /// </summary>
    /// <returns>
    /// The record with its cluster, and the highest sequence number that may be deleted. That limit is this actor's last event if another
    /// actor has appended, and otherwise <c>long.MaxValue</c>.
    /// </returns>
    public Task<(IdLocation Location, long Limit)> RequireForDeleteAsync(JournalTopology? topology, CancellationToken cancellationToken) =>
        RequireAsync(topology, mayBeContinued: true, cancellationToken);

    /// <summary>
    /// Whether an erasure or a restore has removed the data that this actor's state is built from. That is its last event, or its snapshot
    /// if it has no events. Events that another writer has appended do not count as a loss.
    /// </summary>
    public async Task<bool> HasLostStateAsync(CancellationToken cancellationToken)
    {
        var known = _expected;
        if (known.HighestSequenceNr > 0)
            return (await CompareAsync(known, topology: null, mayBeContinued: true, cancellationToken).AnyContext()).Limit < 0;

        // The actor can replace or delete its snapshot during the read.
        return Snapshot is { } snapshot
            && !await snapshot.ExistsAsync(KeyName.Of(persistenceId), isUrgent: false, cancellationToken).AnyContext()
            && Snapshot == snapshot;
    }

    private async Task<(IdLocation Location, long Limit)> RequireAsync(
        JournalTopology? topology, bool mayBeContinued, CancellationToken cancellationToken)
    {
        var known = _expected;
        var (location, limit) = await CompareAsync(known, topology, mayBeContinued, cancellationToken).AnyContext();
        return limit < 0 ? throw RecordErrors.Unexpected(location.Record, known.HighestSequenceNr) : (location, limit);
    }

    /// <summary>
    /// Reads the ID's record, and returns it with the limit of <see cref="RequireForDeleteAsync"/>, or with -1 if it describes another
    /// history. The caller captures <paramref name="known"/> first, because one of the actor's writes can complete during the read.
    /// </summary>
    private async Task<(IdLocation Location, long Limit)> CompareAsync(
        ExpectedHead known, JournalTopology? topology, bool mayBeContinued, CancellationToken cancellationToken)
    {
        var id = KeyName.Of(persistenceId);
        var location = await (topology is null
            ? IdLocation.FindAsync(Journal!, id, isUrgent: false, cancellationToken)
            : IdLocation.FindAsync(topology, id, isUrgent: false, cancellationToken)).AnyContext();
        var stored = location.Record;

        // The history is this actor's if the writer of the last stored event is unknown (zero), is the expected one, or is this actor,
        // whose write may have been stored after "known" was captured.
        var isOwn = stored.Writer == 0 || stored.Writer == known.WriterHash || stored.Writer == _ownWriterHash;
        if (isOwn && stored.Head >= known.HighestSequenceNr && !stored.IsErasing) return (location, long.MaxValue);

        // The history has changed. A delete may still proceed if it has only grown, and still contains this actor's last event.
        var last = FindLastEventUpTo(known.HighestSequenceNr);
        var isContinued = mayBeContinued && stored.Head > known.HighestSequenceNr && last.WriterHash != 0
            && await new MultiClusterEventReader(Journal!, isUrgent: false).ConfirmsAsync(location, last, cancellationToken).AnyContext();
        return (location, isContinued ? known.HighestSequenceNr : -1);
    }

    private sealed record ExpectedHead(long HighestSequenceNr, int WriterHash);
}
