using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// The temporary storage of a snapshot that a follower receives from the leader, presented as one file but stored as several <c>.part</c>
/// files.
/// </summary>
/// <remarks>
/// It can be read only once, because reading deletes each part that it has passed. That way, converting the snapshot to local files never
/// needs twice the disk space. This class is not thread-safe.
/// </remarks>
internal sealed class TransferFile : IFile
{
    private readonly SnapshotFiles _snapshots;

    /// <summary>The ID of the transfer, which is part of each file name.</summary>
    private readonly ulong _transfer;
    private readonly long _partBytes;
    private readonly List<(string Path, long Start, long End)> _parts = [];
    private IFile? _writing;
    private (string Path, IFile File)? _reading;

    /// <summary>Resumes after the parts that an earlier attempt has left, and deletes those of other transfers.</summary>
    public TransferFile(SnapshotFiles snapshots, ulong transfer, long partBytes)
    {
        (_snapshots, _transfer, _partBytes) = (snapshots, transfer, partBytes);
        var existing = Files.List(snapshots.Directory).Select(name => Path.Combine(snapshots.Directory, name)).ToHashSet();
        existing.RemoveWhere(snapshots.Leftovers.Contains);
        for (var path = GetPath(0); existing.Remove(path); path = GetPath(Length))
        {
            using var part = Files.OpenRead(path);
            var start = Length;
            Length += part.Length;
            _parts.Add((path, start, Length));
        }

        snapshots.DeleteParts(except: _parts.Select(part => part.Path).ToHashSet());
        if (_parts.Count == 0) _parts.Add((GetPath(0), 0, 0));
        _writing = _snapshots.OpenPart(_parts[^1].Path);
    }

    public long Length { get; private set; }

    private IFileSystem Files => _snapshots.Files;

    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (_writing!.Length >= _partBytes)
        {
            _writing.Flush();
            _writing.Dispose();
            _parts.Add((GetPath(Length), Length, Length));
            _writing = _snapshots.OpenPart(_parts[^1].Path);
        }

        _writing.Append(bytes);
        Length += bytes.Length;
        _parts[^1] = _parts[^1] with { End = Length };
    }

    public void Flush() => _writing!.Flush();

    /// <summary>Reads must go forward. Only the header, at offset zero, can be read again.</summary>
    public int Read(long offset, Span<byte> into)
    {
        _writing?.Dispose();
        _writing = null;
        var count = 0;
        foreach (var (path, start, end) in _parts)
        {
            if (count == into.Length || offset + count < start) break;
            if (offset + count < end) count += Open(path).Read(offset + count - start, into[count..]);
        }

        if (offset > 0) DeleteUpTo(offset + count);
        return count;
    }

    public void Delete()
    {
        Dispose();
        DeleteUpTo(long.MaxValue);
    }

    /// <summary>Closes the files. The parts that were not read stay, so that the transfer can resume.</summary>
    public void Dispose()
    {
        _writing?.Dispose();
        _reading?.File.Dispose();
        (_writing, _reading) = (null, null);
    }

    private string GetPath(long offset) => _snapshots.GetPartPath(_transfer, offset == 0 ? "" : $"-{offset:x}");

    private IFile Open(string path)
    {
        if (_reading is { } reading && reading.Path == path) return reading.File;
        Dispose();
        _reading = (path, Files.OpenRead(path));
        return _reading.Value.File;
    }

    private void DeleteUpTo(long offset)
    {
        for (; _parts is [var (path, _, end), ..] && end <= offset; _parts.RemoveAt(0))
        {
            if (_reading?.Path == path) Dispose();
            _snapshots.Leftovers.Delete(path);
        }
    }
}
