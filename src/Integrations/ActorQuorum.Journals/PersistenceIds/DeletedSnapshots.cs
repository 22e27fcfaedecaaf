namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Remembers the snapshots that this process has deleted on request of other code than the persistent actor that owns them. Before an actor
/// deletes events, the journal checks that the actor's last snapshot still exists, and treats a missing one as lost in a restore. A
/// snapshot in this set is exempt from that check, because it was deleted on purpose.
/// </summary>
internal sealed class DeletedSnapshots
{
    /// <summary>
    /// The set is cleared at this size. A snapshot that was in it then looks lost, so its actor's requests to delete events fail until the
    /// actor saves a new snapshot.
    /// </summary>
    private const int MaxCount = 100_000;

    private readonly HashSet<(string PersistenceId, long SequenceNr, long CreatedAt)> _deleted = [];

    public void Add(string persistenceId, long sequenceNr, long createdAt)
    {
        lock (_deleted)
        {
            if (_deleted.Count >= MaxCount) _deleted.Clear();
            _deleted.Add((persistenceId, sequenceNr, createdAt));
        }
    }

    public bool Contains(string persistenceId, KnownSnapshot snapshot)
    {
        lock (_deleted) return _deleted.Contains((persistenceId, snapshot.SequenceNr, snapshot.CreatedAt));
    }
}
