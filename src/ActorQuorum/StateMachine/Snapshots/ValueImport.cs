using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// Limits the memory and disk space that <see cref="KeyValueRestore"/> needs. It moves large values from the snapshot to value files as
/// they are read, and reuses the keys and versions that the current state already has.
/// </summary>
/// <param name="values">Null if all values stay in memory.</param>
/// <param name="current">The state that the restored one replaces. Null at startup.</param>
internal sealed class ValueImport(ValueStore? values, KeyIndexRoot? current)
{
    private readonly ValueWriter? _writer = values is null ? null : new(values, holdsFiles: true);
    private readonly List<(StoredValue Value, ReadOnlyMemory<byte> Bytes)> _batch = [];
    private long _batchBytes;

    public int MinDiskBytes => values?.Options.InlineBytes + 1 ?? 0;

    /// <summary>
    /// The versions whose values stay in memory because the disk is full. This is tolerated only at startup, when there is no other state
    /// to fall back on.
    /// </summary>
    public List<KeyVersion> Unwritten { get; } = [];

    /// <summary>Returns the newest version of a key in the current state, or null.</summary>
    public KeyVersion? FindCurrent(byte[] key) => current is { HasFiles: false } index ? index.FindLive(key) : null;

    /// <summary>
    /// Whether a version of the current state can be reused as the only version of a restored key. It must have no predecessor
    /// (<see cref="KeyVersion.Older"/>), because the restored state would otherwise inherit that history. Its value must also be at the
    /// same location, because a copy elsewhere may be corrupt or about to be deleted.
    /// </summary>
    public static bool CanShare(KeyVersion known, KeyVersion restored) =>
        known.Older is null && known.Crc == restored.Crc
        && (restored.Reference is not { } reference || reference.Location == known.Reference?.Location)
        && (known.ModRevision, known.CreateRevision, known.Version, known.Lease, known.ValueLength)
        == (restored.ModRevision, restored.CreateRevision, restored.Version, restored.Lease, restored.ValueLength);

    /// <summary>Queues a large value for writing to a value file.</summary>
    /// <exception cref="DiskFullException">The disk has no space for the value.</exception>
    public void Add(KeyVersion version)
    {
        if (values is null || version.ValueLength < MinDiskBytes || version.Reference is not null) return;
        _batch.Add((version, version.Value));
        if ((_batchBytes += version.ValueLength) >= values.Options.BatchBytes) Write();
    }

    /// <summary>Writes the remaining values and flushes the file.</summary>
    public void Complete()
    {
        Write();
        _writer?.Seal();
    }

    /// <summary>Lets the new files be reclaimed. Call this method once the restored state is published or abandoned.</summary>
    public void Release() => _writer?.Release();

    private void Write()
    {
        if (_writer?.TryWrite(_batch) == false)
        {
            if (current is not null) throw new DiskFullException("a value file");
            Unwritten.AddRange(_batch.Select(item => (KeyVersion)item.Value));
        }

        _batch.Clear();
        _batchBytes = 0;
    }
}
