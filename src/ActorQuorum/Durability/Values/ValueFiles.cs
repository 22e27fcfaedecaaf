using System.Collections.Concurrent;
using System.Globalization;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

internal enum ValueFileState
{
    /// <summary>The file is being written, or belongs to a snapshot that is not installed yet.</summary>
    Open,

    Sealed,

    /// <summary>The store no longer uses the file. A snapshot may still refer to it.</summary>
    Retired,
}

internal sealed class ValueFile(int number)
{
    private long _sizeBytes;

    /// <summary>The number in the file's name. It is never used twice while a snapshot refers to it.</summary>
    public int Number => number;

    public ValueFileState State { get; set; }

    /// <summary>The handle for appending, until the file is complete. Only the writing thread uses it.</summary>
    public IFile? Writing { get; set; }

    /// <summary>Whether the file did not exist at the start, or was discarded. Its values count as damaged.</summary>
    public bool IsMissing { get; set; }

    /// <summary>Whether the file was deleted, or its node has stopped.</summary>
    public bool IsClosed { get; set; }

    public long SizeBytes
    {
        get => Volatile.Read(ref _sizeBytes);
        set => Volatile.Write(ref _sizeBytes, value);
    }

    public void EndWriting()
    {
        Writing?.Dispose();
        Writing = null;
    }
}

/// <summary>
/// The files that hold values (docs/internals/storage.md, "Values"). A file is a sequence of values and nothing else, and is only appended
/// to. One thread creates and deletes files, and any thread can read them. Only a bounded number of them is open.
/// </summary>
internal sealed class ValueFiles : IDisposable
{
    public const string Suffix = ".val";

    private const int Digits = 10;

    private readonly IFileSystem _fileSystem;
    private readonly string _directory;
    private readonly ConcurrentDictionary<int, ValueFile> _files = new();
    private readonly OpenValueFiles _open;
    private int _reservedDescriptors;
    private int _lastNumber;

    public ValueFiles(IFileSystem files, string directory)
    {
        (_fileSystem, _directory) = (files, directory);
        _lastNumber = files.ListIfExists(directory).Max(ParseNumber) ?? 0;
        _open = new(number => files.OpenRead(GetPath(number)), files.Descriptors.MaxValueFiles);
        files.Descriptors.Reserve(_reservedDescriptors = files.Descriptors.MaxValueFiles + DescriptorAccount.StorageFiles);
    }

    /// <summary>Raised with the number of a file that is about to be discarded.</summary>
    public event Action<int>? Discarding;

    public bool IsEmpty => _files.IsEmpty;

    public IEnumerable<ValueFile> All => _files.Select(file => file.Value).OrderBy(file => file.Number);

    public long SizeBytes => _files.Sum(file => file.Value.SizeBytes);

    /// <summary>How often a sealed file was taken back by <see cref="Hold"/>. That outdates any measurement of garbage.</summary>
    public long HoldCount { get; private set; }

    public static long ToLocation(int number, long offset) => ((long)number << 32) | offset;

    public static int GetNumber(long location) => (int)(location >> 32);

    public static int? ParseNumber(string name) =>
        name.Length == Digits + Suffix.Length && name.EndsWith(Suffix, StringComparison.Ordinal)
        && int.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : null;

    public string GetPath(int number) => Path.Combine(_directory, number.ToString("D10", CultureInfo.InvariantCulture) + Suffix);

    public string Describe(long location) => $"{GetPath(GetNumber(location))} at offset {(uint)location}";

    /// <summary>The directory is created with its first file, so this asks for the space of the data directory.</summary>
    public long GetFreeBytes() => _fileSystem.GetFreeBytes(Path.GetDirectoryName(_directory)!);

    /// <summary>Adds a file that a snapshot refers to. Returns false if it is missing, or ends before the value does.</summary>
    public bool Open(long location, int length)
    {
        var number = GetNumber(location);
        if (!_files.TryGetValue(number, out var file))
        {
            using var handle = TryOpen(number);
            _files[number] = file = new(number)
            {
                IsMissing = handle is null, SizeBytes = handle?.Length ?? 0, State = ValueFileState.Sealed,
            };
            _lastNumber = Math.Max(_lastNumber, number);
        }

        return (uint)location + (long)length <= file.SizeBytes;
    }

    /// <summary>Returns the size of all files, and of the largest one.</summary>
    public (long TotalBytes, long LargestBytes) Measure() => _files.Aggregate(
        (Total: 0L, Largest: 0L),
        static (sizes, file) => (sizes.Total + file.Value.SizeBytes, Math.Max(sizes.Largest, file.Value.SizeBytes)));

    /// <inheritdoc cref="OpenValueFiles.Reopen"/>
    public void Reopen(ValueFile file) => _open.Reopen(file);

    public ValueFile? Find(int number) => _files.GetValueOrDefault(number);

    /// <summary>Keeps a sealed file from being reclaimed, because a snapshot that is not installed yet refers to it.</summary>
    public void Hold(ValueFile file) => (file.State, HoldCount) = (ValueFileState.Open, HoldCount + 1);

    /// <summary>Creates a file durably. An existing file is never appended to, because a crash may have torn its end.</summary>
    public ValueFile Create()
    {
        _fileSystem.CreateDirectory(_directory);
        var number = checked(++_lastNumber);
        var file = _files[number] = new(number) { Writing = _fileSystem.Open(GetPath(number), create: true) };
        _fileSystem.FlushDirectory(_directory);
        return file;
    }

    /// <summary>Reads a value from its file, and verifies it. Returns null if it is intact.</summary>
    public ValueProblem? Read(long location, uint crc, Span<byte> into)
    {
        if (!_files.TryGetValue(GetNumber(location), out var file)) return ValueProblem.Gone;
        if (file.IsMissing) return ValueProblem.Damaged;
        try
        {
            var count = _open.Read(file, (uint)location, into);
            return count == into.Length && Crc32C.Append(0, into) == crc ? null : ValueProblem.Damaged;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            return file is { IsClosed: true, IsMissing: false } ? ValueProblem.Gone : ValueProblem.Damaged;
        }
    }

    /// <summary>Reads and verifies a small value if that needs no wait: its file is open, and the system has cached its bytes.</summary>
    public bool TryReadAtOnce(long location, uint crc, Span<byte> into) =>
        into.Length <= MemoryBudget.SmallBytes && _open.TryReadAtOnce(GetNumber(location), (uint)location, into)
        && Crc32C.Append(0, into) == crc;

    public void Delete(ValueFile file)
    {
        _files.TryRemove(file.Number, out _);
        Close(file);
        if (!file.IsMissing) _fileSystem.Delete(GetPath(file.Number));
    }

    /// <summary>Deletes a file whose values are still in use, to make room for a snapshot that replaces them.</summary>
    public void Discard(ValueFile file)
    {
        Discarding?.Invoke(file.Number);
        (file.IsMissing, file.SizeBytes) = (true, 0);
        Close(file);
        _fileSystem.Delete(GetPath(file.Number));
    }

    /// <summary>Deletes the files that the snapshot does not refer to. Replaying the log writes their values again.</summary>
    public void DeleteUnopened()
    {
        foreach (var name in _fileSystem.ListIfExists(_directory))
            if (ParseNumber(name) is { } number && !_files.ContainsKey(number))
                _fileSystem.Delete(GetPath(number));
    }

    public void Dispose()
    {
        foreach (var file in All) Close(file);
        _files.Clear();
        _fileSystem.Descriptors.Reserve(-Interlocked.Exchange(ref _reservedDescriptors, 0));
    }

    private void Close(ValueFile file)
    {
        _open.Close(file);
        file.Writing?.Dispose();
    }

    private IFile? TryOpen(int number)
    {
        try
        {
            return _fileSystem.OpenRead(GetPath(number));
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }
}
