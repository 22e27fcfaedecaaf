namespace ActorQuorum.TestKit.Disk;

/// <summary>
/// Tracks the open handles of a <see cref="SimulatedDisk"/>, and enforces the rules that Windows applies to ActorQuorum's file sharing
/// modes. A file has at most one writer. An open file can be renamed or deleted, but not replaced, and its name cannot be reused until the
/// last handle is closed.
/// </summary>
internal sealed class FileSharing
{
    private readonly List<Handle> _handles = [];

    /// <summary>The file descriptor limit. A node must budget its open files so that it never reaches this limit.</summary>
    public int MaxHandles { get; set; } = int.MaxValue;

    public int HandleCount => _handles.Count;

    public Handle Open(string path, bool canWrite)
    {
        if (_handles.Count >= MaxHandles) throw new OutOfDescriptorsException($"{path} cannot be opened: {MaxHandles} files are open.");
        if (canWrite && _handles.Exists(handle => handle.CanWrite && handle.HasPath(path)))
            throw new SharingViolationException($"{path} is already open for writing.");
        _handles.Add(new(path, canWrite));
        return _handles[^1];
    }

    public bool IsOpen(string path) => _handles.Exists(handle => handle.HasPath(path));

    public void Close(Handle handle) => _handles.Remove(handle);

    public void Clear() => _handles.Clear();

    public void Rename(string from, string to)
    {
        RequireUnused(to, "replaced");
        foreach (var handle in _handles.Where(handle => handle.HasPath(from))) handle.Path = to;
    }

    public void RequireUnused(string path, string change)
    {
        if (IsOpen(path))
            throw new SharingViolationException($"{path} cannot be {change}, because a file with that name is still open.");
    }

    internal sealed class Handle(string path, bool canWrite)
    {
        public string Path { get; set; } = path;

        public bool CanWrite => canWrite;

        public bool HasPath(string name) => DiskPaths.Comparer.Equals(Path, name);
    }
}

/// <summary>Thrown when a node violates a rule of <see cref="FileSharing"/>. Unlike other disk errors, this is always a bug.</summary>
internal sealed class SharingViolationException(string message) : IOException(message);

/// <summary>
/// Thrown when a node opens too many files. It is deliberately not an <see cref="IOException"/>, which the node would treat as corruption.
/// </summary>
internal sealed class OutOfDescriptorsException(string message) : InvalidOperationException(message);
