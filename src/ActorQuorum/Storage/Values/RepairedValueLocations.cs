namespace ActorQuorum.Durability.Values;

/// <summary>
/// A forwarding table from the location of a corrupt value to the location of its repaired copy. It is needed because SSTables are
/// immutable, and point to the corrupt location until a merge rewrites them. This class is thread-safe.
/// </summary>
internal sealed class RepairedValueLocations
{
    /// <summary>The most entries. With more corrupt values, the node replaces its whole state with a snapshot instead.</summary>
    public const int MaxCount = 200_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, long> _copies = [];
    private volatile int _count;

    public int Count => _count;

    public void Add(long corrupt, long copy)
    {
        lock (_gate)
        {
            _copies[corrupt] = copy;
            _count = _copies.Count;
        }
    }

    /// <summary>Returns the location of the newest copy, or the argument if the value was never repaired.</summary>
    public long Resolve(long location)
    {
        if (_count == 0) return location;
        lock (_gate)
            while (_copies.TryGetValue(location, out var copy)) location = copy;
        return location;
    }

    /// <summary>Returns the corrupt locations.</summary>
    public long[] List()
    {
        lock (_gate) return [.. _copies.Keys];
    }

    /// <summary>Follows one forwarding step, or returns null. The copy may itself have been repaired since.</summary>
    public long? FindCopy(long location)
    {
        lock (_gate) return _copies.TryGetValue(location, out var copy) ? copy : null;
    }

    /// <summary>Removes the entries whose corrupt location is in a file that has been deleted.</summary>
    public void Forget(int file)
    {
        lock (_gate)
        {
            foreach (var corrupt in List().Where(corrupt => ValueFiles.GetNumber(corrupt) == file)) _copies.Remove(corrupt);
            _count = _copies.Count;
        }
    }
}
