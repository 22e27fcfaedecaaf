using System.Collections.Concurrent;
using System.Globalization;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>
/// Creates, reads and deletes the append-only files of a <see cref="ValueStore"/>: value files (<c>.val</c>), which hold large values, and
/// the SSTables of the key index (<c>.idx</c>).
/// </summary>
/// <remarks>
/// Both kinds share one sequence of file numbers and a bounded set of file handles. A value's <i>location</i> is its file number in the
/// upper 32 bits and its offset in the lower 32. Each file has one writer, and any thread can read it (docs/internals/storage.md).
/// </remarks>
internal sealed class ValueFiles : IDisposable
{
    public const string Suffix = ".val";
    public const string IndexSuffix = ".idx";

    private const int Digits = 10;

    private readonly IFileSystem _fileSystem;
    private readonly string _directory;
    private readonly ConcurrentDictionary<int, ValueFile> _files = new();
    private readonly FileHandleCache _open;
    private int _reservedDescriptors;
    private int _lastNumber;
    private long _lowestCacheLocation;

    public ValueFiles(IFileSystem files, string directory)
    {
        (_fileSystem, _directory, Leftovers) = (files, directory, new(files));
        _lastNumber = files.ListIfExists(directory).Max(ParseNumber) ?? 0;
        _open = new(number => files.OpenRead(GetPath(number)), files.Descriptors.MaxValueFiles);
        files.Descriptors.Reserve(_reservedDescriptors = files.Descriptors.MaxValueFiles + FileDescriptorBudget.StorageFiles);
    }

    /// <summary>Raised with the number of a file that is about to be discarded.</summary>
    public event Action<int>? Discarding;

    public bool IsEmpty => _files.IsEmpty;

    /// <summary>The value files, without the SSTables.</summary>
    public IEnumerable<ValueFile> All => List(isIndex: false);

    public IEnumerable<ValueFile> Indexes => List(isIndex: true);

    /// <summary>Deletes files, and retries later if another process has them open.</summary>
    public DeferredFileDeleter Leftovers { get; }

    public RepairedValueLocations Repaired { get; } = new();

    public long SizeBytes => _files.Sum(file => file.Value.SizeBytes);

    /// <summary>
    /// How many times <see cref="Hold"/> has pinned a sealed file. A pinned file's values may come back into use, so a change of this count
    /// invalidates any earlier measurement of unused space.
    /// </summary>
    public long HoldCount { get; private set; }

    public static long ToLocation(int number, long offset) => ((long)number << 32) | offset;

    public static int GetNumber(long location) => (int)(location >> 32);

    public static int? ParseNumber(string name) =>
        name.Length == Digits + Suffix.Length && name.AsSpan(Digits) is Suffix or IndexSuffix
        && int.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : null;

    public string GetPath(int number) => GetPath(number, Find(number) is { IsIndex: true });

    public string GetPath(int number, bool isIndex) =>
        Path.Combine(_directory, number.ToString("D10", CultureInfo.InvariantCulture) + (isIndex ? IndexSuffix : Suffix));

    public string Describe(long location) => $"{GetPath(GetNumber(location))} at offset {(uint)location}";

    /// <summary>
    /// Returns the free disk space. It queries the parent directory, because this one is created only with its first file.
    /// </summary>
    public long GetFreeBytes() => _fileSystem.GetFreeBytes(Path.GetDirectoryName(_directory)!);

    /// <summary>
    /// Makes deletions durable. It does nothing before the first file is created, because the directory does not exist until then.
    /// </summary>
    public void FlushDirectory()
    {
        if (Volatile.Read(ref _lastNumber) > 0) _fileSystem.FlushDirectory(_directory);
    }

    /// <summary>
    /// Lists the numbers of the files on disk, including those that could not be deleted because another process has them open.
    /// </summary>
    public IEnumerable<int> ListDirectory() => _fileSystem.ListIfExists(_directory).Select(ParseNumber).OfType<int>();

    /// <summary>
    /// Registers the file of a value that a snapshot refers to. Returns false if the file is missing, or ends before the value does.
    /// </summary>
    public bool Open(long location, int length) => (uint)location + (long)length <= Open(GetNumber(location), isIndex: false).SizeBytes;

    /// <summary>Registers an SSTable that a snapshot refers to. It is marked as corrupt if it is missing or too short.</summary>
    public ValueFile OpenIndex(int number, long sizeBytes)
    {
        if (Find(number) is { } known) return known;
        var file = Open(number, isIndex: true);
        file.IsCorrupt = file.SizeBytes < sizeBytes;
        AssignCacheRange(file, sizeBytes);
        return file;
    }

    /// <summary>
    /// Reserves a range of negative cache keys for the blocks of an SSTable, which cannot collide with the locations of values.
    /// </summary>
    public void AssignCacheRange(ValueFile file, long sizeBytes) =>
        file.CacheLocation = Interlocked.Add(ref _lowestCacheLocation, -sizeBytes);

    /// <summary>Returns the size of all files, and of the largest value file.</summary>
    public (long TotalBytes, long LargestBytes) Measure() => _files.Aggregate(
        (Total: 0L, Largest: 0L),
        static (sizes, file) =>
            (sizes.Total + file.Value.SizeBytes, Math.Max(sizes.Largest, file.Value.IsIndex ? 0 : file.Value.SizeBytes)));

    /// <inheritdoc cref="FileHandleCache.Reopen"/>
    public void Reopen(ValueFile file) => _open.Reopen(file);

    public ValueFile? Find(int number) => _files.GetValueOrDefault(number);

    /// <summary>
    /// Keeps a sealed (complete) file from being garbage collected, because a snapshot that is not installed yet refers to it.
    /// </summary>
    public void Hold(ValueFile file)
    {
        file.Hold();
        HoldCount++;
    }

    /// <summary>Creates a file durably. An existing file is never appended to, because a crash may have torn its end.</summary>
    public ValueFile Create(bool isIndex = false)
    {
        _fileSystem.CreateDirectory(_directory);
        var number = checked((int)(uint)Interlocked.Increment(ref _lastNumber));
        var file = _files[number] =
            new(number) { IsIndex = isIndex, AppendHandle = _fileSystem.Open(GetPath(number, isIndex), create: true) };
        _fileSystem.FlushDirectory(_directory);
        return file;
    }

    /// <summary>Reads a value from its file, and verifies it. Returns null if it is intact.</summary>
    public ValueProblem? Read(long location, uint crc, Span<byte> into)
    {
        location = Repaired.Resolve(location);
        return _files.TryGetValue(GetNumber(location), out var file) ? Read(file, (uint)location, crc, into) : ValueProblem.Deleted;
    }

    /// <summary>Reads a part of a file, and verifies it if it has a checksum. Returns null if it is intact.</summary>
    public ValueProblem? Read(ValueFile file, long offset, uint? crc, Span<byte> into)
    {
        if (file.IsMissing) return ValueProblem.Corrupt;
        try
        {
            DiskReads.FileBytes += into.Length;
            var count = _open.Read(file, offset, into);
            return count == into.Length && (crc is null || Crc32C.Append(0, into) == crc) ? null : ValueProblem.Corrupt;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            return file is { IsClosed: true, IsMissing: false } ? ValueProblem.Deleted : ValueProblem.Corrupt;
        }
    }

    /// <summary>Reads and verifies a small value if that cannot block: its file is open, and its bytes are in the OS page cache.</summary>
    public bool TryReadAtOnce(int number, long offset, uint crc, Span<byte> into) =>
        into.Length <= MemoryBudget.SmallBytes && _open.TryReadAtOnce(number, offset, into) && Crc32C.Append(0, into) == crc;

    public void Delete(ValueFile file)
    {
        _files.TryRemove(file.Number, out _);
        Close(file);
        Repaired.Forget(file.Number);
        if (!file.IsMissing) Leftovers.Delete(GetPath(file.Number, file.IsIndex));
    }

    /// <summary>Deletes a file whose values are still in use, to free space for a snapshot that replaces them.</summary>
    public void Discard(ValueFile file)
    {
        Discarding?.Invoke(file.Number);
        (file.IsMissing, file.SizeBytes) = (true, 0);
        Close(file);
        Leftovers.Delete(GetPath(file.Number));
    }

    /// <summary>
    /// Deletes the files that the loaded snapshot has not registered through <c>Open</c> or <see cref="OpenIndex"/>. Their values are not
    /// lost, because replaying the log writes them again.
    /// </summary>
    public void DeleteUnopened()
    {
        foreach (var name in _fileSystem.ListIfExists(_directory))
            if (ParseNumber(name) is { } number && !_files.ContainsKey(number))
                Leftovers.Delete(Path.Combine(_directory, name));
    }

    public void Dispose()
    {
        foreach (var file in All.Concat(Indexes)) Close(file);
        _files.Clear();
        _fileSystem.Descriptors.Reserve(-Interlocked.Exchange(ref _reservedDescriptors, 0));
    }

    private void Close(ValueFile file)
    {
        _open.Close(file);
        file.AppendHandle?.Dispose();
    }

    private IEnumerable<ValueFile> List(bool isIndex) =>
        _files.Select(file => file.Value).Where(file => file.IsIndex == isIndex).OrderBy(file => file.Number);

    private ValueFile Open(int number, bool isIndex)
    {
        if (_files.TryGetValue(number, out var file)) return file;
        Leftovers.CancelDeletion(GetPath(number, isIndex));
        using var handle = TryOpen(GetPath(number, isIndex));
        if (number > _lastNumber) _lastNumber = number;
        return _files[number] = new(number)
        {
            IsIndex = isIndex, IsMissing = handle is null, SizeBytes = handle?.Length ?? 0, State = ValueFileState.Sealed,
        };
    }

    private IFile? TryOpen(string path)
    {
        try
        {
            return _fileSystem.OpenRead(path);
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }
}
