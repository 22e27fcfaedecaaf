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

    /// <summary>Whether the file holds a part of the key index instead of values.</summary>
    public bool IsIndex { get; init; }

    /// <summary>The cache's location for the first byte of an index file. It is negative, unlike the location of a value.</summary>
    public long CacheLocation { get; set; }

    /// <summary>Whether an index file could not be read, and has not passed a check since.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Whether an index file refers to more damaged values than can be healed one by one.</summary>
    public bool IsBeyondHealing { get; set; }

    /// <summary>Whether a long read keeps an index file from being deleted.</summary>
    public bool HasReaders => Volatile.Read(ref _readers) > 0;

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

    public void AddReaders(int count) => Interlocked.Add(ref _readers, count);

    /// <summary>Keeps the file open until <see cref="EndHold"/>, whatever its writer does meanwhile.</summary>
    public void Hold()
    {
        Interlocked.Increment(ref _holds);
        if (_state == ValueFileState.Retired) _state = ValueFileState.Sealed;
    }

    public void EndHold() => Interlocked.Decrement(ref _holds);

    public void EndWriting()
    {
        Writing?.Dispose();
        Writing = null;
    }
}
