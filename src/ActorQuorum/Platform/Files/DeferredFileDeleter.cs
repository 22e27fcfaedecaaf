namespace ActorQuorum.Platform.Files;

/// <summary>
/// Deletes obsolete files without blocking, and remembers for a later retry those that cannot be deleted because another program has them
/// open (on Windows). Thread-safe.
/// </summary>
internal sealed class DeferredFileDeleter(IFileSystem files)
{
    private readonly SortedSet<string> _paths = new(StringComparer.Ordinal);

    /// <summary>Returns false if the file could not be deleted yet. Its name must not be reused until a call returns true.</summary>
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

    /// <summary>Cancels the pending deletion of a file.</summary>
    public void CancelDeletion(string path)
    {
        lock (_paths) _paths.Remove(path);
    }

    /// <summary>Retries all pending deletions, and returns the files that still remain.</summary>
    public List<string> Retry()
    {
        List<string> paths;
        lock (_paths) paths = [.. _paths];
        paths.RemoveAll(Delete);
        return paths;
    }
}
