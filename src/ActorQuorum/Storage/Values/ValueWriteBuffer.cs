namespace ActorQuorum.Durability.Values;

/// <summary>
/// The write-behind buffer of a <see cref="ValueStore"/>: large values that were applied but are not yet in a value file. The state machine
/// adds them, and the maintenance disk thread writes them in batches. The write-ahead log keeps them durable in the meantime.
/// </summary>
internal sealed class ValueWriteBuffer(ValueWriter writer, int batchBytes)
{
    /// <summary>The state machine pauses while this many batches are waiting.</summary>
    private const int MaxBatches = 32;
    private const int BatchesPerWrite = 4;

    private readonly Lock _gate = new();
    private readonly Queue<StoredValue> _values = new();
    private readonly List<(StoredValue Value, ReadOnlyMemory<byte> Bytes)> _batch = [];
    private long _sizeBytes;
    private volatile bool _isDiskFull;

    /// <summary>Called on the disk thread when <see cref="IsFull"/> has become false.</summary>
    public Action? Drained { get; set; }

    public long SizeBytes => Volatile.Read(ref _sizeBytes);

    public bool HasBatch => SizeBytes >= batchBytes;

    /// <summary>Whether the last write found the disk full.</summary>
    public bool IsDiskFull => _isDiskFull;

    /// <summary>
    /// Whether the state machine must pause (backpressure). It does not pause while the disk is full, because it must then still apply the
    /// deletes and compactions that free space. The buffer stops growing in that case, because the cluster rejects puts.
    /// </summary>
    public bool IsFull => SizeBytes > (long)MaxBatches * batchBytes && !_isDiskFull;

    public void Add(IReadOnlyList<StoredValue> values)
    {
        lock (_gate)
        {
            for (var i = 0; i < values.Count; i++)
            {
                _values.Enqueue(values[i]);
                _sizeBytes += values[i].ValueLength;
            }
        }
    }

    /// <summary>Writes the oldest values, and returns their size. Returns zero if there are none, or if the disk is full.</summary>
    public long WriteNext()
    {
        var size = 0L;
        lock (_gate)
        {
            foreach (var value in _values)
            {
                _batch.Add((value, value.Value));
                if ((size += value.ValueLength) >= BatchesPerWrite * batchBytes) break;
            }
        }

        var isWritten = writer.TryWrite(_batch, caches: true);
        bool wasFull;
        lock (_gate)
        {
            wasFull = IsFull;
            _isDiskFull = !isWritten;
            for (var i = 0; isWritten && i < _batch.Count; i++) _sizeBytes -= _values.Dequeue().ValueLength;
        }

        _batch.Clear();
        if (wasFull && !IsFull) Drained?.Invoke();
        return isWritten ? size : 0;
    }

    /// <summary>Writes the values that are waiting now, as far as the disk has space.</summary>
    public void WriteAll()
    {
        for (var left = SizeBytes; left > 0 && WriteNext() is > 0 and var written;) left -= written;
    }
}
