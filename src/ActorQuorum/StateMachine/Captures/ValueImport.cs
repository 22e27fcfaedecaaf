using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine.Captures;

/// <summary>
/// Keeps a restore within little memory and disk. It moves large values from the snapshot to value files as they are read, and reuses
/// the keys and versions that the current state has too.
/// </summary>
/// <param name="values">Null if all values stay in memory.</param>
/// <param name="current">The state that the restored one replaces. Null at startup.</param>
internal sealed class ValueImport(ValueStore? values, KeyIndexRoot? current)
{
    private readonly ValueWriter? _writer = values is null ? null : new(values, holdsFiles: true);
    private readonly List<(StoredValue Value, ReadOnlyMemory<byte> Bytes)> _batch = [];
    private long _batchBytes;

    public int MinDiskBytes => values?.Options.InlineBytes + 1 ?? 0;

    /// <summary>The versions for which the disk had no room. Only a starting node has any, because it has no other state to keep.</summary>
    public List<KeyVersion> Unwritten { get; } = [];

    /// <summary>Returns the newest version of a key in the current state, or null.</summary>
    public KeyVersion? FindCurrent(byte[] key) =>
        current is { HasFiles: false } index && index.TryFind(key, out var found) ? found.Newest : null;

    /// <summary>
    /// Whether a version of the current state can stand for the only version of a restored key. It must have no predecessor, because each
    /// state cuts its own lists when it compacts. If the restored value is in another place, the known one may be damaged or discarded.
    /// </summary>
    public static bool CanShare(KeyVersion known, KeyVersion restored) =>
        known.Older is null && known.Crc == restored.Crc
        && (restored.Reference is not { } reference || reference.Location == known.Reference?.Location)
        && (known.ModRevision, known.CreateRevision, known.Version, known.Lease, known.ValueLength)
        == (restored.ModRevision, restored.CreateRevision, restored.Version, restored.Lease, restored.ValueLength);

    /// <exception cref="DiskFullException">The disk has no room for the value.</exception>
    public void Add(KeyVersion version)
    {
        if (values is null || version.ValueLength < MinDiskBytes || version.Reference is not null) return;
        _batch.Add((version, version.Value));
        if ((_batchBytes += version.ValueLength) >= values.Options.BatchBytes) Write();
    }

    /// <summary>Writes and flushes the rest.</summary>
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
