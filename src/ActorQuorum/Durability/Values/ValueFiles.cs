using System.Collections.Concurrent;
using System.Globalization;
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

/// <param name="Number">The number in the file's name. It is never used twice while a snapshot refers to it.</param>
/// <param name="Handle">Null if the file is missing.</param>
internal sealed record ValueFile(int Number, IFile? Handle)
{
    public ValueFileState State { get; set; }

    public long SizeBytes => Handle?.Length ?? 0;
}

/// <summary>
/// The files that hold values (docs/storage.md, "Values"). A file is a sequence of values and nothing else, and is only appended to.
/// One thread creates and deletes files, and any thread can read them.
/// </summary>
internal sealed class ValueFiles(IFileSystem files, string directory) : IDisposable
{
    public const string Suffix = ".val";

    private const int Digits = 10;

    private readonly ConcurrentDictionary<int, ValueFile> _files = new();
    private int _lastNumber = files.ListIfExists(directory).Max(ParseNumber) ?? 0;

    public bool IsEmpty => _files.IsEmpty;

    public IEnumerable<ValueFile> All => _files.Select(file => file.Value).OrderBy(file => file.Number);

    public long SizeBytes => _files.Sum(file => file.Value.SizeBytes);

    public static long ToLocation(int number, long offset) => ((long)number << 32) | offset;

    public static int GetNumber(long location) => (int)(location >> 32);

    public static int? ParseNumber(string name) =>
        name.Length == Digits + Suffix.Length && name.EndsWith(Suffix, StringComparison.Ordinal)
        && int.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : null;

    public string GetPath(int number) => Path.Combine(directory, number.ToString("D10", CultureInfo.InvariantCulture) + Suffix);

    public string Describe(long location) => $"{GetPath(GetNumber(location))} at offset {(uint)location}";

    /// <summary>The directory is created with its first file, so this asks for the space of the data directory.</summary>
    public long GetFreeBytes() => files.GetFreeBytes(Path.GetDirectoryName(directory)!);

    /// <summary>Opens a file that a snapshot refers to. Returns false if it is missing, or ends before the value does.</summary>
    public bool Open(long location, int length)
    {
        var number = GetNumber(location);
        if (!_files.TryGetValue(number, out var file))
        {
            _files[number] = file = new(number, TryOpen(number)) { State = ValueFileState.Sealed };
            _lastNumber = Math.Max(_lastNumber, number);
        }

        return (uint)location + (long)length <= file.SizeBytes;
    }

    /// <summary>Creates a file durably. An existing file is never appended to, because a crash may have torn its end.</summary>
    public ValueFile Create()
    {
        files.CreateDirectory(directory);
        var number = checked(++_lastNumber);
        var file = _files[number] = new(number, files.Open(GetPath(number), create: true));
        files.FlushDirectory(directory);
        return file;
    }

    /// <summary>Reads a value from its file, and verifies it. Returns null if it is intact.</summary>
    public ValueProblem? Read(long location, uint crc, Span<byte> into)
    {
        if (!_files.TryGetValue(GetNumber(location), out var file)) return ValueProblem.Gone;
        try
        {
            return file.Handle?.Read((uint)location, into) == into.Length && Crc32C.Append(0, into) == crc ? null : ValueProblem.Damaged;
        }
        catch (ObjectDisposedException)
        {
            return ValueProblem.Gone;
        }
        catch (IOException)
        {
            return ValueProblem.Damaged;
        }
    }

    public void Delete(ValueFile file)
    {
        _files.TryRemove(file.Number, out _);
        file.Handle?.Dispose();
        if (file.Handle is not null) files.Delete(GetPath(file.Number));
    }

    /// <summary>Deletes the files that the snapshot does not refer to. Replaying the log writes their values again.</summary>
    public void DeleteUnopened()
    {
        foreach (var name in files.ListIfExists(directory))
            if (ParseNumber(name) is { } number && !_files.ContainsKey(number))
                files.Delete(GetPath(number));
    }

    public void Dispose()
    {
        foreach (var file in All) file.Handle?.Dispose();
        _files.Clear();
    }

    private IFile? TryOpen(int number)
    {
        try
        {
            return files.OpenRead(GetPath(number));
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }
}
