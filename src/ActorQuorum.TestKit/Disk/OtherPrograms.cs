namespace ActorQuorum.TestKit.Disk;

/// <summary>
/// The programs that open a node's files on Windows, such as backups and virus scanners. Nobody can delete, rename or replace a file that
/// they hold. Some do not let anybody open it for writing either.
/// </summary>
internal sealed class OtherPrograms
{
    private readonly SortedDictionary<string, (TimeSpan Left, bool AllowsWriters)> _holds = new(DiskPaths.Comparer);
    private readonly SortedSet<string> _undeleted = new(DiskPaths.Comparer);

    /// <summary>Called with the path of a file that the node has written and closed.</summary>
    public Action<string>? Written { get; set; }

    /// <summary>Called when the node begins to wait in order to delete a file, with the time that this will take.</summary>
    public Action<string, TimeSpan>? DeleteWaits { get; set; }

    /// <summary>The files that the running process has failed to delete.</summary>
    public IReadOnlyCollection<string> Undeleted => _undeleted;

    /// <summary>How often a call has found a file held.</summary>
    public int Refusals { get; private set; }

    /// <summary>How long the node has waited in all.</summary>
    public TimeSpan Waited { get; private set; }

    public void Hold(string path, TimeSpan time, bool allowsWriters = true) => _holds.TryAdd(path, (time, allowsWriters));

    public void ReleaseAll() => _holds.Clear();

    public void Pass(TimeSpan time)
    {
        foreach (var (path, hold) in _holds.ToArray())
        {
            if (hold.Left <= time) _holds.Remove(path);
            else _holds[path] = hold with { Left = hold.Left - time };
        }
    }

    /// <summary>A simulated job takes no time, so the holds get shorter instead.</summary>
    public void Wait(TimeSpan time)
    {
        Waited += time;
        Pass(time);
    }

    public bool AllowsWriter(string path) => Allow(!_holds.TryGetValue(path, out var hold) || hold.AllowsWriters);

    public bool AllowsRename(string from, string to) => Allow(!_holds.ContainsKey(from) && !_holds.ContainsKey(to));

    public bool AllowsDelete(string path)
    {
        var isFree = Allow(!_holds.ContainsKey(path));
        _ = isFree ? _undeleted.Remove(path) : _undeleted.Add(path);
        return isFree;
    }

    public void OnDeleteWaits(string path)
    {
        if (_holds.TryGetValue(path, out var hold)) DeleteWaits?.Invoke(path, hold.Left);
    }

    public void OnReplaced(string path) => _undeleted.Remove(path);

    public void OnCrash(CrashMode mode)
    {
        _undeleted.Clear();
        if (mode != CrashMode.ProcessOnly) ReleaseAll();
    }

    private bool Allow(bool isAllowed)
    {
        if (!isAllowed) Refusals++;
        return isAllowed;
    }
}
