namespace ActorQuorum.Journals.Ids;

/// <summary>The snapshots that this process has deleted without their actors. Those must not take the loss for a restore.</summary>
internal sealed class DeletedSnapshots
{
    /// <summary>The actor of a forgotten one cannot delete events until it has saved another snapshot.</summary>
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
