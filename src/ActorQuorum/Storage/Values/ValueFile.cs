using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>The lifecycle of a <see cref="ValueFile"/>. Garbage collection considers only sealed (complete) files.</summary>
internal enum ValueFileState
{
    /// <summary>The file is being written, or belongs to a snapshot that is not installed yet.</summary>
    Open,

    Sealed,

    /// <summary>The store no longer uses the file. A snapshot may still refer to it.</summary>
    Retired,
}

/// <summary>
/// The in-memory state of one append-only file in <see cref="ValueFiles"/>. It is either a value file, which holds large values, or an
/// SSTable of the key index (see <see cref="IsIndex"/>).
/// </summary>
internal sealed class ValueFile(int number)
{
    private int _readers;
    private int _holds;
    private volatile ValueFileState _state;

    /// <summary>The number in the file's name. It is never used twice while a snapshot refers to it.</summary>
    public int Number => number;

    public ValueFileState State
    {
        get => Volatile.Read(ref _holds) > 0 ? ValueFileState.Open : _state;
        set => _state = value;
    }

    /// <summary>Whether the file is an SSTable of the key index instead of a value file.</summary>
    public bool IsIndex { get; init; }

    /// <summary>The cache key of an SSTable's first byte. It is negative, so that it cannot collide with the location of a value.</summary>
    public long CacheLocation { get; set; }

    /// <summary>Whether a read of this SSTable has failed, and the file has not passed verification since.</summary>
    public bool IsCorrupt { get; set; }

    /// <summary>Whether this SSTable refers to more corrupt values than can be repaired individually.</summary>
    public bool IsBeyondRepair { get; set; }

    /// <summary>Whether a long read has pinned this SSTable, so that it must not be deleted.</summary>
    public bool HasReaders => Volatile.Read(ref _readers) > 0;

    /// <summary>The handle for appending, until the file is complete. Only the writing thread uses it.</summary>
    public IFile? AppendHandle { get; set; }

    /// <summary>Whether the file did not exist at startup, or was discarded to free space. Its values count as corrupt.</summary>
    public bool IsMissing { get; set; }

    /// <summary>Whether the file was deleted, or its node has stopped.</summary>
    public bool IsClosed { get; set; }

    public long SizeBytes
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The bytes that <see cref="Append"/> has added since the last <see cref="Flush"/>.</summary>
    public long UnflushedBytes { get; private set; }

    /// <summary>Appends bytes, and flushes regularly, so that one long flush at the end does not delay the write-ahead log.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        AppendHandle!.Append(bytes);
        SizeBytes += bytes.Length;
        UnflushedBytes += bytes.Length;
        if (UnflushedBytes >= ValueWriter.FlushBytes) Flush();
    }

    public void Flush()
    {
        AppendHandle!.Flush();
        UnflushedBytes = 0;
    }

    public void AddReaders(int count) => Interlocked.Add(ref _readers, count);

    /// <summary>
    /// Pins the file: its <see cref="State"/> is <see cref="ValueFileState.Open"/> until <see cref="EndHold"/>, whatever its writer does
    /// meanwhile.
    /// </summary>
    public void Hold()
    {
        Interlocked.Increment(ref _holds);
        if (_state == ValueFileState.Retired) _state = ValueFileState.Sealed;
    }

    public void EndHold() => Interlocked.Decrement(ref _holds);

    public void EndWriting()
    {
        AppendHandle?.Dispose();
        AppendHandle = null;
    }
}
