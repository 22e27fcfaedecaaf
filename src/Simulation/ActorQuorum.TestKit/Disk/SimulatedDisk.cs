using ActorQuorum.Platform.Files;

namespace ActorQuorum.TestKit.Disk;

/// <summary>
/// The in-memory file system of a simulated node. It can lose unflushed data, tear writes, fill up, fail and become corrupt, and the seed
/// determines what survives a crash. It enforces the rules of <see cref="FileSharing"/>. This class is not thread-safe.
/// </summary>
internal sealed class SimulatedDisk(ulong seed, long capacityBytes = long.MaxValue) : IFileSystem
{
    /// <summary>
    /// The space available to the node. Setting it also sets the total size of the disk, as if there were no other files.
    /// </summary>
    public long CapacityBytes
    {
        get;
        set => field = _sizeBytes = value;
    } = capacityBytes;

    /// <summary>Whether opening a file fails, as when other code in the process has used up all file descriptors.</summary>
    public bool IsOutOfDescriptors { get; set; }

    private readonly DiskRandom _random = new(seed);
    private readonly SortedSet<string> _directories = new(DiskPaths.Comparer);
    private readonly List<NameChange> _unsyncedNames = [];
    private readonly HashSet<string> _locks = new(DiskPaths.Comparer);
    private readonly FileSharing _sharing = new();
    private SortedDictionary<string, DiskContent> _names = new(DiskPaths.Comparer);
    private SortedDictionary<string, DiskContent> _durableNames = new(DiskPaths.Comparer);
    private long _sizeBytes = capacityBytes;
    private bool _hasLinks;

    /// <summary>The number of crashes so far. Handles and locks from before a crash are invalid.</summary>
    private int _boots;
    private string? _failingSuffix;
    private long _writableBytes = long.MaxValue;
    private long _stepsLeft = long.MaxValue;

    /// <summary>The number of operations so far that change the disk. <see cref="LosePowerAfter"/> counts in the same unit.</summary>
    public int Steps { get; private set; }

    /// <summary>The size of all writes so far.</summary>
    public long WrittenBytes { get; private set; }

    public long UsedBytes => (_hasLinks ? _names.Values.Distinct() : _names.Values).Sum(content => (long)content.Length);

    /// <summary>
    /// Called with a description of each operation that changes the disk. If it returns true, the power fails before that operation.
    /// </summary>
    public Func<string, bool>? LosesPowerAt { get; set; }

    /// <summary>Called with the path of a file when a write to it finds the disk full.</summary>
    public Action<string>? DiskFull { get; set; }

    /// <summary>
    /// If set, the disk behaves like Windows: other processes can hold files, and flushing a directory has no effect. Directory changes
    /// become durable in order, when a write-through rename happens or a new file is flushed.
    /// </summary>
    public ExternalFileHolders? Windows { get; set; }

    /// <summary>
    /// Whether renames are write-through on Windows. Tests set it to false as a negative control, which makes a rename no more durable than
    /// <see cref="File.Move(string, string)"/>.
    /// </summary>
    public bool WritesRenamesThrough { get; init; } = true;

    public string[] Paths => [.. _names.Keys];

    public FileDescriptorBudget Descriptors { get; private set; } = FileDescriptorBudget.Unlimited;

    /// <summary>How many files can be open at once. Set it before a node starts.</summary>
    public int MaxOpenFiles
    {
        get => _sharing.MaxHandles;
        set
        {
            _sharing.MaxHandles = value;
            Descriptors = new(value, () => _sharing.HandleCount);
        }
    }

    /// <summary>Makes the next file flush fail. The unflushed data stays readable, but never becomes durable.</summary>
    /// <param name="suffix">Limits the fault to files whose name ends with this suffix.</param>
    public void FailNextFlush(string suffix = "") => _failingSuffix = suffix;

    /// <summary>Cancels the faults that have not happened yet.</summary>
    public void CancelFaults()
    {
        _failingSuffix = null;
        _writableBytes = long.MaxValue;
        _stepsLeft = long.MaxValue;
        LosesPowerAt = null;
    }

    public void FailWritesAfter(long bytes) => _writableBytes = bytes;

    /// <summary>Allows this many more calls that change the disk, and then fails all such calls until <see cref="Crash"/>.</summary>
    public void LosePowerAfter(int steps) => _stepsLeft = steps;

    public void FlipBit(string path, long offset, int bit = 0) => _names[path].FlipBit(offset, bit);

    public void Truncate(string path, long length) => _names[path].Truncate(length);

    /// <summary>Deletes a file as an external process would, without the node's knowledge. Open handles to the file still work.</summary>
    public DiskContent Unlink(string path)
    {
        _names.Remove(path, out var content);
        _durableNames.Remove(path);
        return content!;
    }

    public IReadOnlyList<(string Path, int Length)> FilesUnder(string directory) =>
        [.. _names.Where(name => DiskPaths.IsIn(name.Key, directory)).Select(name => (name.Key, name.Value.Length))];

    public bool HasUnflushedBytes(string directory) =>
        _names.Any(name => name.Value.HasUnflushedBytes && DiskPaths.IsIn(name.Key, directory));

    public bool IsOpen(string path) => _sharing.IsOpen(path);

    public byte[] Bytes(string path) => _names[path].Live.ToArray();

    /// <summary>Simulates a crash: invalidates open files, releases locks and cancels pending faults.</summary>
    public void Crash(CrashMode mode)
    {
        _boots++;
        _locks.Clear();
        _sharing.Clear();
        Windows?.OnCrash(mode);
        CancelFaults();
        if (mode == CrashMode.ProcessOnly)
        {
            foreach (DiskContent content in _names.Values)
                content.ExposePreallocated();
            return;
        }

        int survivingCount = mode switch
        {
            CrashMode.LoseUnsynced => 0,
            CrashMode.KeepAll => _unsyncedNames.Count,
            _ => _random.UpTo(_unsyncedNames.Count),
        };
        FlushNames(survivingCount);
        _unsyncedNames.Clear();
        _names = new SortedDictionary<string, DiskContent>(_durableNames, DiskPaths.Comparer);
        foreach (DiskContent content in _names.Values)
            content.Crash(mode, _random);
    }

    /// <summary>Creates a disk from an <see cref="Image"/>, so that a test can try many faults on the same files.</summary>
    public static SimulatedDisk Restore(ulong seed, IReadOnlyDictionary<string, byte[]> files)
    {
        var disk = new SimulatedDisk(seed);
        foreach ((string path, byte[] bytes) in files)
        {
            disk.CreateDirectory(Path.GetDirectoryName(path)!);
            var content = new DiskContent();
            content.Append(bytes);
            content.Flush();
            disk._names[path] = disk._durableNames[path] = content;
        }

        return disk;
    }

    /// <summary>Returns a copy of all files, including their unflushed bytes.</summary>
    public IReadOnlyDictionary<string, byte[]> Image() =>
        _names.ToDictionary(name => name.Key, name => name.Value.Live.ToArray(), DiskPaths.Comparer);

    public void CreateDirectory(string directory)
    {
        BeginOperation("create the directory " + directory);
        for (string? at = directory; !string.IsNullOrEmpty(at); at = Path.GetDirectoryName(at))
            _directories.Add(at);
    }

    public IReadOnlyList<string> ListDirectories(string directory) =>
        [.. _directories.Where(path => DiskPaths.IsIn(path, directory))
            .Select(path => Path.GetFileName(path)!).Order(StringComparer.Ordinal)];

    public IReadOnlyList<string> List(string directory) => _directories.Contains(directory)
        ? [.. _names.Keys.Where(path => DiskPaths.IsIn(path, directory)).Select(path => Path.GetFileName(path)!)]
        : throw new DirectoryNotFoundException($"There is no directory {directory}.");

    public IFile Open(string path, bool create)
    {
        if (!_names.TryGetValue(path, out DiskContent? content))
        {
            if (!create)
                throw new FileNotFoundException($"There is no file {path}.", path);
            if (!_directories.Contains(Path.GetDirectoryName(path)!))
                throw new DirectoryNotFoundException($"There is no directory for {path}.");
            _sharing.RequireUnused(path, "created");
            BeginOperation("create " + path);
            content = new DiskContent();
            Change(new NameChange(null, path, content));
        }

        if (Windows is { } holders) LockedFileRetry.Wait(path, () => holders.AllowsWriter(path), Pause);
        return new OpenFile(this, path, content, canWrite: true);
    }

    public IFile OpenRead(string path) => _names.TryGetValue(path, out DiskContent? content)
        ? new OpenFile(this, path, content, canWrite: false)
        : throw new FileNotFoundException($"There is no file {path}.", path);

    public void Rename(string from, string to) => LockedFileRetry.Wait(to, () => TryRename(from, to), Pause);

    public bool TryRename(string from, string to)
    {
        if (Path.GetDirectoryName(from) != Path.GetDirectoryName(to))
            throw new IOException($"{from} and {to} are not in the same directory.");
        BeginOperation($"rename {from} to {to}");
        if (!_names.TryGetValue(from, out DiskContent? content))
            throw new FileNotFoundException($"There is no file {from}.", from);
        if (Windows?.AllowsRename(from, to) == false) return false;
        _sharing.Rename(from, to);
        Change(new NameChange(from, to, content));
        Windows?.OnReplaced(to);
        if (Windows is not null && WritesRenamesThrough) FlushNames(_unsyncedNames.Count);
        return true;
    }

    public bool TryLink(string existing, string added)
    {
        BeginOperation($"link {existing} to {added}");
        Change(new NameChange(null, added, _names[existing]));
        return _hasLinks = true;
    }

    public void Delete(string path)
    {
        Windows?.OnDeleteWaits(path);
        LockedFileRetry.Wait(path, () => TryDelete(path), Pause);
    }

    public bool TryDelete(string path)
    {
        BeginOperation("delete " + path);
        if (!_names.ContainsKey(path)) Windows?.OnReplaced(path);
        else if (Windows?.AllowsDelete(path) == false) return false;
        else Change(new NameChange(path, null, null));
        return true;
    }

    /// <summary>Waits between two attempts to change a file that another process holds open.</summary>
    public void Pause(TimeSpan time) => Windows?.Wait(time);

    public void FlushDirectory(string directory)
    {
        BeginOperation("flush the directory " + directory);
        if (Windows is not null) return;
        foreach (NameChange change in _unsyncedNames.Where(change => change.IsIn(directory)))
            change.Apply(_durableNames);
        _unsyncedNames.RemoveAll(change => change.IsIn(directory));
    }

    public long GetFreeBytes(string directory) => CapacityBytes - UsedBytes;

    public long GetSizeBytes(string directory) => _sizeBytes;

    /// <summary>Simulates other files filling the disk, so that only <paramref name="freeBytes"/> remain free.</summary>
    public void Fill(long freeBytes)
    {
        var sizeBytes = _sizeBytes;
        CapacityBytes = freeBytes == long.MaxValue ? long.MaxValue : UsedBytes + freeBytes;
        _sizeBytes = Math.Max(sizeBytes, CapacityBytes);
    }

    public IDisposable? TryLock(string path) => _locks.Add(path) ? new Lock(this, path) : null;

    private void Change(NameChange change)
    {
        change.Apply(_names);
        _unsyncedNames.Add(change);
    }

    private void FlushNames(int count)
    {
        foreach (NameChange change in _unsyncedNames.Take(count))
            change.Apply(_durableNames);
        _unsyncedNames.RemoveRange(0, count);
    }

    /// <summary>Counts an operation that changes the disk, and throws if the power has failed.</summary>
    private void BeginOperation(string operation)
    {
        Steps++;
        if (_stepsLeft > 0 && LosesPowerAt?.Invoke(operation) == true)
            _stepsLeft = 0;
        if (_stepsLeft == 0)
            throw new IOException($"The power is off: cannot {operation}.");
        _stepsLeft--;
    }

    /// <summary>A creation (only To), a rename (both) or a deletion (only From).</summary>
    private sealed record NameChange(string? From, string? To, DiskContent? Content)
    {
        public bool IsIn(string directory) => DiskPaths.IsIn((From ?? To)!, directory);

        public void Apply(SortedDictionary<string, DiskContent> names)
        {
            if (From is not null)
                names.Remove(From);
            if (To is not null)
                names[To] = Content!;
        }
    }

    private sealed class Lock(SimulatedDisk disk, string path) : IDisposable
    {
        private readonly int _boot = disk._boots;
        private bool _isReleased;

        public void Dispose()
        {
            if (!_isReleased && _boot == disk._boots)
                disk._locks.Remove(path);
            _isReleased = true;
        }
    }

    private sealed class OpenFile(SimulatedDisk disk, string path, DiskContent content, bool canWrite) : IFile
    {
        private readonly int _boot = disk._boots;
        private readonly FileSharing.Handle _handle =
            disk.IsOutOfDescriptors ? throw new IOException($"Too many open files: {path}") : disk._sharing.Open(path, canWrite);

        private bool _isClosed;

        public long Length => content.Length;

        /// <summary>Reports whether the file was deleted or replaced since it was opened. Returns null if it was not.</summary>
        public string? FindChange() => disk._names.GetValueOrDefault(path) == content ? null : FileChange.Missing;

        public void Append(ReadOnlySpan<byte> bytes)
        {
            ThrowIfNotWritable();
            disk.BeginOperation("write " + path);
            long bytesWritten = Math.Min(Math.Min(bytes.Length, disk._writableBytes), Math.Max(0, disk.GetFreeBytes(path)));
            content.Append(bytes[..(int)bytesWritten]);
            disk.WrittenBytes += bytesWritten;
            disk._writableBytes -= bytesWritten;
            if (bytesWritten == bytes.Length)
                return;
            if (disk._writableBytes == 0)
                throw new IOException($"Writing {path} failed.");
            disk.DiskFull?.Invoke(path);
            throw new DiskFullException(path);
        }

        public void RewriteTail(long offset, ReadOnlySpan<byte> bytes)
        {
            ThrowIfNotWritable();
            disk.BeginOperation("rewrite " + path);
            content.Rewind((int)offset);
            content.Append(bytes);
            disk.WrittenBytes += bytes.Length;
        }

        public void Preallocate(int bytes)
        {
            ThrowIfNotWritable();
            disk.BeginOperation("prepare " + path);

            // This disk counts preallocated zeros as used space only once a crash has made them part of the file. Do not preallocate on a
            // nearly full disk, because a crash could then push the used space above the capacity.
            if (disk.GetFreeBytes(path) > 4L * bytes) content.Preallocate(bytes);
        }

        /// <summary>Removes the preallocated zeros.</summary>
        public void Trim()
        {
            ThrowIfNotWritable();
            content.Preallocate(0);
        }

        public int Read(long offset, Span<byte> into)
        {
            ThrowIfClosed();
            ReadOnlySpan<byte> rest = content.Live[(int)Math.Min(offset, content.Length)..];
            rest = rest[..Math.Min(rest.Length, into.Length)];
            rest.CopyTo(into);
            return rest.Length;
        }

        public void Flush()
        {
            ThrowIfNotWritable();
            disk.BeginOperation("flush " + path);
            if (disk._failingSuffix is { } suffix && path.EndsWith(suffix, StringComparison.Ordinal))
            {
                disk._failingSuffix = null;
                content.FailFlush();
                throw new IOException($"Flushing {path} failed.");
            }

            content.Flush();

            // On Windows, flushing a new file also makes its creation and all earlier directory changes durable.
            if (disk.Windows is not null)
                disk.FlushNames(disk._unsyncedNames.FindLastIndex(change => change.From is null && change.Content == content) + 1);
        }

        public void Dispose()
        {
            if (canWrite && !_isClosed && _boot == disk._boots && FindChange() is null) disk.Windows?.Written?.Invoke(path);
            disk._sharing.Close(_handle);
            _isClosed = true;
        }

        private void ThrowIfNotWritable()
        {
            ThrowIfClosed();
            if (!canWrite)
                throw new UnauthorizedAccessException($"{path} is open only for reading.");
        }

        private void ThrowIfClosed()
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            if (_boot != disk._boots)
                throw new IOException($"{path} was opened before a crash.");
        }
    }
}
