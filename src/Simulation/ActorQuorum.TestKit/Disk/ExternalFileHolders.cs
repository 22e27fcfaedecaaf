namespace ActorQuorum.TestKit.Disk;

/// <summary>
/// Simulates other processes that hold a node's files open on Windows, such as backup tools and virus scanners. A held file cannot be
/// deleted, renamed or replaced, and some holds also prevent opening it for writing. <see cref="SimulatedDisk"/> consults this class before
/// each such operation.
/// </summary>
internal sealed class ExternalFileHolders
{
    private readonly SortedDictionary<string, (TimeSpan Remaining, bool AllowsWriters)> _holds = new(DiskPaths.Comparer);
    private readonly SortedSet<string> _undeleted = new(DiskPaths.Comparer);

    /// <summary>Called with the path of a file that the node has written and closed.</summary>
    public Action<string>? Written { get; set; }

    /// <summary>Called when the node starts a blocking delete of a held file, with the time until the file is released.</summary>
    public Action<string, TimeSpan>? DeleteWaits { get; set; }

    /// <summary>The files that the running process has failed to delete.</summary>
    public IReadOnlyCollection<string> Undeleted => _undeleted;

    /// <summary>The number of file operations that were rejected because the file was held.</summary>
    public int Rejections { get; private set; }

    /// <summary>The total time that the node has waited for held files.</summary>
    public TimeSpan Waited { get; private set; }

    public void Hold(string path, TimeSpan time, bool allowsWriters = true) => _holds.TryAdd(path, (time, allowsWriters));

    public void ReleaseAll() => _holds.Clear();

    public void AdvanceTime(TimeSpan time)
    {
        foreach (var (path, hold) in _holds.ToArray())
        {
            if (hold.Remaining <= time) _holds.Remove(path);
            else _holds[path] = hold with { Remaining = hold.Remaining - time };
        }
    }

    /// <summary>
    /// Simulates a wait by the node. Virtual time cannot advance during a disk operation, so the remaining hold times are reduced instead.
    /// </summary>
    public void Wait(TimeSpan time)
    {
        Waited += time;
        AdvanceTime(time);
    }

    public bool AllowsWriter(string path) => CountIfRejected(!_holds.TryGetValue(path, out var hold) || hold.AllowsWriters);

    public bool AllowsRename(string from, string to) => CountIfRejected(!_holds.ContainsKey(from) && !_holds.ContainsKey(to));

    public bool AllowsDelete(string path)
    {
        var isFree = CountIfRejected(!_holds.ContainsKey(path));
        _ = isFree ? _undeleted.Remove(path) : _undeleted.Add(path);
        return isFree;
    }

    public void OnDeleteWaits(string path)
    {
        if (_holds.TryGetValue(path, out var hold)) DeleteWaits?.Invoke(path, hold.Remaining);
    }

    public void OnReplaced(string path) => _undeleted.Remove(path);

    public void OnCrash(CrashMode mode)
    {
        _undeleted.Clear();
        if (mode != CrashMode.ProcessOnly) ReleaseAll();
    }

    private bool CountIfRejected(bool isAllowed)
    {
        if (!isAllowed) Rejections++;
        return isAllowed;
    }
}
