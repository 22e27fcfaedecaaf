using ActorQuorum.Platform.Files;

namespace ActorQuorum.Tests.Support;

/// <summary>Counts the reads, writes and flushes of value files, or of files with another suffix.</summary>
internal sealed class CountingFiles(IFileSystem inner, string suffix = ".val") : IFileSystem
{
    public long ReadBytes { get; private set; }

    public long WrittenBytes { get; private set; }

    public long Writes { get; private set; }

    public long Flushes { get; private set; }

    public int Uncachings { get; private set; }

    /// <summary>Whether to count flushes without waiting for the disk.</summary>
    public bool SkipsFlushes { get; init; }

    public List<int> ReadSizes { get; } = [];

    /// <summary>Called on the reading thread before each read of a value file.</summary>
    public Action? BeforeRead { get; set; }

    public FileDescriptorBudget Descriptors => inner.Descriptors;

    public void CreateDirectory(string directory) => inner.CreateDirectory(directory);

    public IReadOnlyList<string> List(string directory) => inner.List(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => inner.ListDirectories(directory);

    public IFile Open(string path, bool create) => Wrap(path, inner.Open(path, create));

    public IFile OpenRead(string path) => Wrap(path, inner.OpenRead(path));

    public void Rename(string from, string to) => inner.Rename(from, to);

    public void Delete(string path) => inner.Delete(path);

    public void FlushDirectory(string directory) => inner.FlushDirectory(directory);

    public long GetFreeBytes(string directory) => inner.GetFreeBytes(directory);

    public IDisposable? TryLock(string path) => inner.TryLock(path);

    private IFile Wrap(string path, IFile file) => path.EndsWith(suffix, StringComparison.Ordinal) ? new CountingFile(this, file) : file;

    private sealed class CountingFile(CountingFiles owner, IFile file) : IFile
    {
        public long Length => file.Length;

        public void Append(ReadOnlySpan<byte> bytes)
        {
            owner.WrittenBytes += bytes.Length;
            owner.Writes++;
            file.Append(bytes);
        }

        public int Read(long offset, Span<byte> into)
        {
            owner.BeforeRead?.Invoke();
            owner.ReadBytes += into.Length;
            owner.ReadSizes.Add(into.Length);
            return file.Read(offset, into);
        }

        public void Preallocate(int bytes) => file.Preallocate(bytes);

        public void Uncache() => owner.Uncachings++;

        public void RewriteTail(long offset, ReadOnlySpan<byte> bytes) => file.RewriteTail(offset, bytes);

        public void Trim() => file.Trim();

        public void Flush()
        {
            owner.Flushes++;
            if (!owner.SkipsFlushes) file.Flush();
        }

        public void Dispose() => file.Dispose();
    }
}
