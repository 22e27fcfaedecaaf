using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

/// <summary>Real files on a disk that a test can make full, slow or hung. Only the files below the root take its space.</summary>
internal sealed class FaultyDisk(string root) : IFileSystem
{
    private const long RoomyBytes = 100L << 30;

    private readonly LocalFileSystem _files = new();
    private volatile Slowness? _slowness;
    private long _capacityBytes = RoomyBytes;

    /// <summary>Unlimited by default, because the nodes of all rows together would reserve all descriptors of the process.</summary>
    public FileDescriptorBudget Descriptors { get; set; } = FileDescriptorBudget.Unlimited;

    /// <summary>Lets other files take all space except <paramref name="freeBytes"/>.</summary>
    public void Fill(long freeBytes) => Volatile.Write(ref _capacityBytes, MeasureUsedBytes() + freeBytes);

    public void RemoveOtherFiles() => Volatile.Write(ref _capacityBytes, RoomyBytes);

    /// <summary>Delays each flush of the files whose names end with <paramref name="suffix"/>.</summary>
    public void SlowDown(TimeSpan flushTime, string suffix = "") => _slowness = new(flushTime, suffix, new());

    public void Hang() => SlowDown(Timeout.InfiniteTimeSpan);

    /// <summary>Completes the delayed flushes, and delays no more.</summary>
    public void Repair() => _slowness?.Ended.TrySetResult();

    public long GetFreeBytes(string directory) => Math.Max(0, Volatile.Read(ref _capacityBytes) - MeasureUsedBytes());

    public long GetSizeBytes(string directory) => RoomyBytes;

    public void CreateDirectory(string directory) => _files.CreateDirectory(directory);

    public IReadOnlyList<string> List(string directory) => _files.List(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => _files.ListDirectories(directory);

    public IFile Open(string path, bool create) => new FaultyFile(this, path, _files.Open(path, create));

    public IFile OpenRead(string path) => _files.OpenRead(path);

    public void Rename(string from, string to) => _files.Rename(from, to);

    public void Delete(string path) => _files.Delete(path);

    public void FlushDirectory(string directory)
    {
    }

    public IDisposable? TryLock(string path) => _files.TryLock(path);

    private long MeasureUsedBytes() => Directory.Exists(root)
        ? new DirectoryInfo(root).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0)
        : 0;

    private bool HasRoom(int sizeBytes) => Volatile.Read(ref _capacityBytes) == RoomyBytes || GetFreeBytes(root) >= sizeBytes;

    private sealed record Slowness(TimeSpan FlushTime, string Suffix, TaskCompletionSource Ended);

    private sealed class FaultyFile(FaultyDisk disk, string path, IFile file) : IFile
    {
        public long Length => file.Length;

        public void Append(ReadOnlySpan<byte> bytes)
        {
            if (!disk.HasRoom(bytes.Length)) throw new DiskFullException(path);
            file.Append(bytes);
        }

        /// <summary>Does nothing, so that only appends take space.</summary>
        public void Preallocate(int bytes)
        {
        }

        public void RewriteTail(long offset, ReadOnlySpan<byte> bytes) => file.RewriteTail(offset, bytes);

        public void Trim() => file.Trim();

        public int Read(long offset, Span<byte> into) => file.Read(offset, into);

        /// <summary>Skips the real flush, because the disk of a busy machine would cause problems of its own.</summary>
        public void Flush()
        {
            if (disk._slowness is { } slowness && path.EndsWith(slowness.Suffix, StringComparison.Ordinal))
                slowness.Ended.Task.Wait(slowness.FlushTime);
        }

        public string? FindChange() => file.FindChange();

        public void Dispose() => file.Dispose();
    }
}
