namespace ActorQuorum.Platform.Files;

/// <summary>Deletes unneeded files without waiting, and remembers those that another program holds. Any thread can use it.</summary>
internal sealed class Leftovers(IFileSystem files)
{
    private readonly SortedSet<string> _paths = new(StringComparer.Ordinal);

    /// <summary>Returns false if the file stays for now. Its name must not be used again until a call returns true.</summary>
    public bool Delete(string path)
    {
        var isDeleted = files.TryDelete(path);
        lock (_paths) _ = isDeleted ? _paths.Remove(path) : _paths.Add(path);
        return isDeleted;
    }

    public bool Contains(string path)
    {
        lock (_paths) return _paths.Contains(path);
    }

    /// <summary>Keeps a file after all.</summary>
    public void Forget(string path)
    {
        lock (_paths) _paths.Remove(path);
    }

    /// <summary>Tries again, and returns the files that still stay.</summary>
    public List<string> Retry()
    {
        List<string> paths;
        lock (_paths) paths = [.. _paths];
        paths.RemoveAll(Delete);
        return paths;
    }
}
