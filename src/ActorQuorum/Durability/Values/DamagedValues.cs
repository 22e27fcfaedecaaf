namespace ActorQuorum.Durability.Values;

/// <summary>The values that wait for a copy from another member, and the files that should be checked. Any thread can use it.</summary>
internal sealed class DamagedValues
{
    /// <summary>Further reports are dropped. The check of their file finds them again.</summary>
    public const int MaxCount = 4096;

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<StoredValue, TaskCompletionSource<bool>> _values = new(StoredValue.Identity);
    private readonly SortedSet<int> _suspects = [];
    private long _healed;
    private long _found;

    public LostValues Lost { get; } = new();

    public int Count
    {
        get
        {
            lock (_gate) return _values.Count;
        }
    }

    /// <summary>How often a damaged value was found, and how often one was healed.</summary>
    public (long Found, long Healed) Totals => (Volatile.Read(ref _found), Volatile.Read(ref _healed));

    /// <summary>Returns a task that ends with true when the value is healed, and with false if no member can supply it.</summary>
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

    public void End(StoredValue value, bool isHealed)
    {
        lock (_gate)
        {
            if (!_values.Remove(value, out var waiting)) return;
            _healed += isHealed ? 1 : 0;
            waiting.SetResult(isHealed);
        }
    }

    /// <summary>Asks for a check of the file with this location, because damage rarely stays within one value.</summary>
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
