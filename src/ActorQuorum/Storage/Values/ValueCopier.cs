using System.Buffers;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>Writes large values to new value files while a snapshot is imported, for example from the leader or from a backup.</summary>
/// <remarks>
/// It knows a value's location before the bytes are written, so the new snapshot can refer to the value at once. Values that existing files
/// already hold can be shared instead of copied. None of these files is garbage collected until <see cref="Release"/>. This class is not
/// thread-safe.
/// </remarks>
/// <param name="store">The store in which the files are created.</param>
/// <param name="requireFreeSpace">
/// Called with the size of each write. It throws <see cref="DiskFullException"/> to reject the write.
/// </param>
internal sealed class ValueCopier(ValueStore store, Action<long> requireFreeSpace)
{
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly List<ValueFile> _created = [];
    private readonly HashSet<ValueFile> _shared = [];
    private ValueFile? _file;
    private long _fileLimit;

    public ValueReference Add(ReadOnlySpan<byte> value)
    {
        if (_file is null)
        {
            _fileLimit = store.GetFileLimit();
            _created.Add(_file = store.Files.Create());
        }

        var offset = _file.SizeBytes + _buffer.WrittenCount;
        var reference = new ValueReference(store, ValueFiles.ToLocation(_file.Number, offset), value.Length, Crc32C.Append(0, value));
        _buffer.Write(value);
        if (offset + value.Length >= _fileLimit) Complete();
        else if (_buffer.WrittenCount >= store.Options.BatchBytes) Write();
        return reference;
    }

    /// <summary>
    /// Returns true if a sealed (complete) file already has exactly these bytes at the reference. That file is then pinned, so that the new
    /// snapshot can refer to it instead of a copy.
    /// </summary>
    public bool TryShare(ValueReference known, ReadOnlySpan<byte> value)
    {
        if (known.Length != value.Length || store.Files.Find(ValueFiles.GetNumber(known.Location)) is not { } file) return false;
        if (file.State != ValueFileState.Sealed && !_shared.Contains(file)) return false;
        if (store.Files.Repaired.Resolve(known.Location) != known.Location) return false;
        var buffer = BufferPool.Rent(value.Length);
        var stored = buffer.AsSpan(0, value.Length);
        var isEqual = store.Files.Read(known.Location, known.Crc, stored) is null && stored.SequenceEqual(value);
        BufferPool.Return(buffer);
        if (isEqual) Share(file);
        return isEqual;
    }

    /// <summary>Pins an existing file that the new snapshot reuses.</summary>
    public void Share(ValueFile file)
    {
        if (_shared.Add(file)) store.Files.Hold(file);
    }

    /// <summary>Makes all values durable. Later values go to the same file.</summary>
    public void Flush()
    {
        if (_file is null || _buffer.WrittenCount + _file.UnflushedBytes == 0) return;
        Write();
        _file.Flush();
    }

    /// <summary>Like <see cref="Release"/>, but only for the new files that are full.</summary>
    public void ReleaseFull()
    {
        foreach (var file in _created.Where(file => file != _file)) file.State = ValueFileState.Sealed;
        _created.RemoveAll(file => file != _file);
    }

    /// <summary>Makes all values durable, and ends the file.</summary>
    public void Complete()
    {
        Flush();
        _file?.EndWriting();
        _file = null;
    }

    /// <summary>
    /// Allows garbage collection of the files. All their values that are still needed must be reachable from the published state by then.
    /// </summary>
    public void Release()
    {
        _file?.EndWriting();
        foreach (var file in _created) file.State = ValueFileState.Sealed;
        foreach (var file in _shared) file.EndHold();
        _created.Clear();
        _shared.Clear();
    }

    /// <summary>Deletes the new files, because their snapshot will not be used.</summary>
    public void Abandon()
    {
        foreach (var file in _created) store.Files.Delete(file);
        Release();
    }

    private void Write()
    {
        requireFreeSpace(_buffer.WrittenCount);
        _file!.Append(_buffer.WrittenSpan);
        _buffer.ResetWrittenCount();
    }
}
