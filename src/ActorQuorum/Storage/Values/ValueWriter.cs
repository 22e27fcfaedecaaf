using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>
/// Appends batches of values to the value files of a <see cref="ValueStore"/>, and points each <see cref="StoredValue"/> to its new
/// location. It writes new values, repaired values, and values that garbage collection moves. This class is not thread-safe.
/// </summary>
/// <param name="store">The store that reads the values afterwards.</param>
/// <param name="holdsFiles">
/// Whether full files stay <see cref="ValueFileState.Open"/>, and so exempt from garbage collection, until <see cref="Release"/>.
/// </param>
internal sealed class ValueWriter(ValueStore store, bool holdsFiles)
{
    /// <summary>
    /// The number of bytes between two flushes. It keeps each flush short, so that the write-ahead log's flush does not wait long behind
    /// it.
    /// </summary>
    public const int FlushBytes = 4 << 20;

    /// <summary>
    /// Values from this size on are written directly instead of through the batch buffer, and are cached only when they are read.
    /// </summary>
    private const int LargeBytes = 64 << 10;

    private readonly List<ValueFile> _held = [];
    private ValueFile? _file;
    private long _fileLimit;
    private long _unflushedBytes;

    /// <summary>Writes the values. Returns false, and leaves their locations unchanged, if the disk is full.</summary>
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
            if (_unflushedBytes > 0) _file!.AppendHandle!.Flush();
            _unflushedBytes = 0;
        }
        catch (DiskFullException full)
        {
            // Hide the exception's type, because callers treat a DiskFullException as recoverable.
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

    /// <summary>
    /// Allows garbage collection of the files written so far. The collector keeps only values that the store's published state refers to,
    /// so the caller must have published them by then.
    /// </summary>
    public void Release()
    {
        _file?.EndWriting();
        foreach (var file in _held) file.State = ValueFileState.Sealed;
        _held.Clear();
    }

    /// <summary>Appends the values to the current file. Returns the location of the first, or null if the disk is full.</summary>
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

                if (filled > 0) _file.AppendHandle!.Append(buffer.AsSpan(0, filled));
                _file.AppendHandle!.Append(bytes.Span);
                filled = 0;
            }

            if (filled > 0) _file.AppendHandle!.Append(buffer.AsSpan(0, filled));
            return location;
        }
        catch (DiskFullException)
        {
            return null;
        }
        finally
        {
            // An append that failed may have written some of the bytes.
            _file?.SizeBytes = _file.AppendHandle!.Length;
            BufferPool.Return(buffer);
        }
    }
}
