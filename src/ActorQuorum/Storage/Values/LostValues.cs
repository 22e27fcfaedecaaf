namespace ActorQuorum.Durability.Values;

/// <summary>
/// The corrupt values that no member could supply, and whether they block the state machine. <c>ValueRepairer</c> maintains the set,
/// which is reported to the operator. It has at most one item for each version in the store. This class is thread-safe.
/// </summary>
internal sealed class LostValues
{
    private readonly Lock _gate = new();

    /// <summary>The location at which each value was lost.</summary>
    private readonly Dictionary<StoredValue, long> _values = new(StoredValue.Identity);
    private volatile int _count;

    public int Count => _count;

    /// <summary>
    /// The index of the log entry that cannot be applied because its writes depend on a lost value, or zero if no entry is blocked.
    /// </summary>
    public long BlockedIndex
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The log index that a snapshot from the leader must cover, or zero if the state machine is not waiting for a snapshot.
    /// </summary>
    public long WantedSnapshotIndex
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    public void Add(StoredValue value)
    {
        lock (_gate)
        {
            _values[value] = value.Reference!.Value.Location;
            _count = _values.Count;
        }
    }

    public void Remove(StoredValue value)
    {
        if (_count == 0) return;
        lock (_gate) _count -= _values.Remove(value) ? 1 : 0;
    }

    public bool Contains(StoredValue value)
    {
        lock (_gate) return _values.ContainsKey(value);
    }

    /// <summary>
    /// Removes the values that are no longer in use, or whose location on disk has changed since they were lost, and returns the others.
    /// This can be slow.
    /// </summary>
    public List<StoredValue> Prune(Func<StoredValue, bool> isInUse)
    {
        KeyValuePair<StoredValue, long>[] all;
        lock (_gate) all = [.. _values];
        List<StoredValue> kept = [];
        foreach (var (value, location) in all)
        {
            if (value.Reference!.Value.Location == location && isInUse(value)) kept.Add(value);
            else Remove(value);
        }

        return kept;
    }
}
