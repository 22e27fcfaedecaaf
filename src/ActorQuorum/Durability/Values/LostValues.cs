namespace ActorQuorum.Durability.Values;

/// <summary>
/// The damaged values that no member has supplied, and what they keep the state machine from doing. It has at most one item for each
/// version in the store. Any thread can use it.
/// </summary>
internal sealed class LostValues
{
    private readonly Lock _gate = new();

    /// <summary>The location at which each value was lost.</summary>
    private readonly Dictionary<StoredValue, long> _values = new(StoredValue.Identity);
    private volatile int _count;
    private long _blockedIndex;
    private long _wantedSnapshotIndex;

    public int Count => _count;

    /// <summary>The entry whose effect depends on a lost value, or zero.</summary>
    public long BlockedIndex
    {
        get => Volatile.Read(ref _blockedIndex);
        set => Volatile.Write(ref _blockedIndex, value);
    }

    /// <summary>The entry that the leader's snapshot must include, or zero if the state machine waits for no snapshot.</summary>
    public long WantedSnapshotIndex
    {
        get => Volatile.Read(ref _wantedSnapshotIndex);
        set => Volatile.Write(ref _wantedSnapshotIndex, value);
    }

    public void Add(StoredValue value)
    {
        lock (_gate) (_values[value], _count) = (value.Reference!.Value.Location, _values.Count + (_values.ContainsKey(value) ? 0 : 1));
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

    /// <summary>Removes the values that have moved or are no longer in use, and returns the others. This can take long.</summary>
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
