namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Remembers the snapshots that this process has deleted for callers other than their actors, so that a running actor does not mistake its
/// missing snapshot for data lost in a restore.
/// </summary>
internal sealed class DeletedSnapshots
{
    /// <summary>
    /// The set is cleared at this size. An actor whose deleted snapshot is forgotten cannot delete events until it saves a new snapshot.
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
