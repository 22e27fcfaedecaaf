namespace ActorQuorum.Durability.Values;

/// <summary>
/// The new locations of healed values. An index file never changes, so it names the damaged location until it is merged. Any thread can
/// use this class.
/// </summary>
internal sealed class HealedValues
{
    /// <summary>Beyond this, the node replaces its whole state instead.</summary>
    public const int MaxCount = 200_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, long> _copies = [];
    private volatile int _count;

    public int Count => _count;

    public void Add(long damaged, long copy)
    {
        lock (_gate)
        {
            _copies[damaged] = copy;
            _count = _copies.Count;
        }
    }

    /// <summary>Returns the location of the newest copy, or the argument if the value was never healed.</summary>
    public long Resolve(long location)
    {
        if (_count == 0) return location;
        lock (_gate)
            while (_copies.TryGetValue(location, out var copy)) location = copy;
        return location;
    }

    /// <summary>Returns the damaged locations.</summary>
    public long[] List()
    {
        lock (_gate) return [.. _copies.Keys];
    }

    /// <summary>Returns the next copy of a value, which may have been healed in turn.</summary>
    public long? FindCopy(long location)
    {
        lock (_gate) return _copies.TryGetValue(location, out var copy) ? copy : null;
    }

    /// <summary>Removes the locations in a deleted file.</summary>
    public void Forget(int file)
    {
        lock (_gate)
        {
            foreach (var damaged in List().Where(damaged => ValueFiles.GetNumber(damaged) == file)) _copies.Remove(damaged);
            _count = _copies.Count;
        }
    }
}
