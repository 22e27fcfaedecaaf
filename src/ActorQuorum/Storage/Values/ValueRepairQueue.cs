namespace ActorQuorum.Durability.Values;

/// <summary>
/// The repair queue of a <see cref="ValueStore"/>: corrupt values that wait for a copy from another member, and files that should be
/// checked for more corruption. Readers and the scrubber add to it, and <c>ValueRepairer</c> completes the repairs. This class is
/// thread-safe.
/// </summary>
internal sealed class ValueRepairQueue
{
    /// <summary>The capacity of the queue. Further reports are dropped, and the scan of their file finds them again.</summary>
    public const int MaxCount = 4096;

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<StoredValue, TaskCompletionSource<bool>> _values = new(StoredValue.Identity);
    private readonly SortedSet<int> _suspects = [];
    private long _repaired;
    private long _found;

    /// <summary>The corrupt values that no member could supply.</summary>
    public LostValues Lost { get; } = new();

    public int Count
    {
        get
        {
            lock (_gate) return _values.Count;
        }
    }

    /// <summary>How many times a corrupt value was found, and how many times one was repaired.</summary>
    public (long Found, long Repaired) Totals => (Volatile.Read(ref _found), Volatile.Read(ref _repaired));

    /// <summary>
    /// Queues a corrupt value. The task completes with true when it is repaired, and with false if no member can supply it or the queue is
    /// full.
    /// </summary>
    public Task<bool> Report(StoredValue value)
    {
        lock (_gate)
        {
            if (_values.TryGetValue(value, out var known)) return known.Task;
            if (_values.Count == MaxCount) return Task.FromResult(false);
            _found++;
            return (_values[value] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>The task of <see cref="Report"/>, or null if the value is not waiting.</summary>
    public Task<bool>? Find(StoredValue value)
    {
        lock (_gate) return _values.GetValueOrDefault(value)?.Task;
    }

    /// <summary>Returns the waiting values, in the order of their reports.</summary>
    public List<StoredValue> List()
    {
        lock (_gate) return [.. _values.Keys];
    }

    public void End(StoredValue value, bool isRepaired)
    {
        lock (_gate)
        {
            if (!_values.Remove(value, out var waiting)) return;
            _repaired += isRepaired ? 1 : 0;
            waiting.SetResult(isRepaired);
        }
    }

    /// <summary>Requests a scan of the file that contains this location, because corruption is rarely confined to one value.</summary>
    public void Suspect(long location)
    {
        lock (_gate) _suspects.Add(ValueFiles.GetNumber(location));
    }

    /// <summary>Returns the numbers of the suspected files, or null if there are none.</summary>
    public HashSet<int>? TakeSuspects()
    {
        lock (_gate)
        {
            HashSet<int>? taken = _suspects.Count == 0 ? null : [.. _suspects];
            _suspects.Clear();
            return taken;
        }
    }
}
