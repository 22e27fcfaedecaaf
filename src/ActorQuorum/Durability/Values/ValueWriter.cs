using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>Appends values to new files, and updates their locations. This class is not thread-safe.</summary>
/// <param name="store">The store that reads the values afterwards.</param>
/// <param name="holdsFiles">Whether full files stay <see cref="ValueFileState.Open"/> until <see cref="Release"/>.</param>
internal sealed class ValueWriter(ValueStore store, bool holdsFiles)
{
    /// <summary>A flush after this many bytes is short, so the log's flush does not wait long behind it.</summary>
    public const int FlushBytes = 4 << 20;

    /// <summary>A value of this size is written from where it is, and is cached only when it is read.</summary>
    private const int LargeBytes = 64 << 10;

    private readonly List<ValueFile> _held = [];
    private ValueFile? _file;
    private long _fileLimit;
    private long _unflushedBytes;

    /// <summary>Writes values that are in memory, or copies of stored ones. If the disk has no room, the values stay as they are.</summary>
    public bool TryWrite(IReadOnlyList<(StoredValue Value, ReadOnlyMemory<byte> Bytes)> batch, bool caches = false)
    {
        var size = batch.Sum(item => item.Bytes.Length);
        if (size == 0) return true;
        if (store.Files.GetFreeBytes() - size < store.Options.ReserveBytes || Append(batch) is not { } location) return false;
        foreach (var (value, bytes) in batch)
        {
            if (caches && bytes.Length < LargeBytes) store.Cache.Add(location, bytes.Span);
            value.MoveTo(store, location);
            location += bytes.Length;
        }

        _unflushedBytes += size;
        if (_file!.SizeBytes >= _fileLimit) Seal();
        else if (_unflushedBytes >= FlushBytes) Flush();
        return true;
    }

    /// <summary>Makes all written values durable. A failure must stop the node, even if the cause is a full disk.</summary>
    public void Flush()
    {
        try
        {
            if (_unflushedBytes > 0) _file!.Writing!.Flush();
            _unflushedBytes = 0;
        }
        catch (DiskFullException full)
        {
            throw new IOException(full.Message, full);
        }
    }

    /// <summary>Flushes the current file, and ends it.</summary>
    public void Seal()
    {
        Flush();
        _file?.EndWriting();
        _file = null;
        if (!holdsFiles) Release();
    }

    /// <summary>Lets the files be reclaimed. A view must reach all of their values that are still needed.</summary>
    public void Release()
    {
        _file?.EndWriting();
        foreach (var file in _held) file.State = ValueFileState.Sealed;
        _held.Clear();
    }

    private long? Append(IReadOnlyList<(StoredValue Value, ReadOnlyMemory<byte> Bytes)> batch)
    {
        var buffer = BufferPool.Rent(batch.Sum(item => item.Bytes.Length < LargeBytes ? item.Bytes.Length : 0));
        try
        {
            if (_file is null)
            {
                _fileLimit = store.GetFileLimit();
                _held.Add(_file = store.Files.Create());
            }

            var location = ValueFiles.ToLocation(_file.Number, _file.SizeBytes);
            var filled = 0;
            foreach (var (_, bytes) in batch)
            {
                if (bytes.Length < LargeBytes)
                {
                    bytes.CopyTo(buffer.AsMemory(filled));
                    filled += bytes.Length;
                    continue;
                }

                if (filled > 0) _file.Writing!.Append(buffer.AsSpan(0, filled));
                _file.Writing!.Append(bytes.Span);
                filled = 0;
            }

            if (filled > 0) _file.Writing!.Append(buffer.AsSpan(0, filled));
            return location;
        }
        catch (DiskFullException)
        {
            return null;
        }
        finally
        {
            // An append that failed may have written some of the bytes.
            _file?.SizeBytes = _file.Writing!.Length;
            BufferPool.Return(buffer);
        }
    }
}
