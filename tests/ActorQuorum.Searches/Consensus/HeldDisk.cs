using ActorQuorum.Platform.Files;

namespace ActorQuorum.Searches.Consensus;

/// <summary>A disk on which another program keeps one file from being deleted, or acts just before a file is read.</summary>
internal sealed class HeldDisk(IFileSystem inner) : IFileSystem
{
    public string? HeldPath { get; set; }

    public Action? BeforeOpenRead { get; set; }

    public void CreateDirectory(string directory) => inner.CreateDirectory(directory);

    public IReadOnlyList<string> List(string directory) => inner.List(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => inner.ListDirectories(directory);

    public IFile Open(string path, bool create) => inner.Open(path, create);

    public IFile OpenRead(string path)
    {
        BeforeOpenRead?.Invoke();
        return inner.OpenRead(path);
    }

    public void Rename(string from, string to) => inner.Rename(from, to);

    public void Delete(string path) => inner.Delete(path);

    public bool TryDelete(string path) => path != HeldPath && inner.TryDelete(path);

    public void FlushDirectory(string directory) => inner.FlushDirectory(directory);

    public long GetFreeBytes(string directory) => inner.GetFreeBytes(directory);

    public IDisposable? TryLock(string path) => inner.TryLock(path);
}
