using ActorQuorum.Platform.Files;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>A disk on which another program keeps one file from being deleted, or acts between the calls of a log.</summary>
internal sealed class HeldDisk(IFileSystem inner) : IFileSystem
{
    private readonly List<string> _unflushed = [];

    public string? HeldPath { get; set; }

    public Action? BeforeOpenRead { get; set; }

    /// <summary>Gets the files that were deleted since the last flush of the directory.</summary>
    public Action<IReadOnlyList<string>>? AfterDelete { get; set; }

    /// <summary>How many bytes a file claims to have beyond those that can be read.</summary>
    public long ExtraBytes { get; set; }

    public WatchedFile? LastOpened { get; private set; }

    public void CreateDirectory(string directory) => inner.CreateDirectory(directory);

    public IReadOnlyList<string> List(string directory) => inner.List(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => inner.ListDirectories(directory);

    public IFile Open(string path, bool create) => LastOpened = new(inner.Open(path, create), extraBytes: 0);

    public IFile OpenRead(string path)
    {
        BeforeOpenRead?.Invoke();
        return new WatchedFile(inner.OpenRead(path), ExtraBytes);
    }

    public void Rename(string from, string to) => inner.Rename(from, to);

    public void Delete(string path) => inner.Delete(path);

    public bool TryDelete(string path)
    {
        if (path == HeldPath || !inner.TryDelete(path)) return false;
        _unflushed.Add(path);
        AfterDelete?.Invoke(_unflushed);
        return true;
    }

    public void FlushDirectory(string directory)
    {
        inner.FlushDirectory(directory);
        _unflushed.Clear();
    }

    public long GetFreeBytes(string directory) => inner.GetFreeBytes(directory);

    public IDisposable? TryLock(string path) => inner.TryLock(path);
}
