using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// Presents a node's own snapshot, which only refers to its value files and SSTables (format 2), as a virtual self-contained file with all
/// keys and values inline (format 1). Transfers to followers and backups read it, so that no full copy is written to disk.
/// </summary>
/// <remarks>
/// The bytes are generated sequentially as they are read, and are the same each time. Only the most recent ones are buffered (see
/// <see cref="Keep"/>), so reading further back restarts the generation from the beginning. This class is not thread-safe.
/// </remarks>
/// <param name="storedFile">The stored snapshot file. It is closed with this object.</param>
/// <param name="snapshot">The snapshot.</param>
/// <param name="values">The store that has the values.</param>
internal sealed class ExpandedSnapshot(IFile storedFile, SnapshotFile snapshot, ValueStore values) : ReadOnlyFile
{
    private const int SpareBytes = 256 << 10;

    private readonly int _headerBytes = snapshot.Header.ToBytes().Length;
    private readonly SnapshotHeader _header = snapshot.Header with { HasReferences = false };
    private int _keptBytes = 2 * SpareBytes;
    private Expansion? _expansion;
    private (ReferenceReader Reader, IStateCapture Keys, CountingSink Sink)? _measuring;

    /// <summary>
    /// The length of the expanded state. If the snapshot lists SSTables instead of containing the keys, it is null until it has been
    /// measured.
    /// </summary>
    private long? _stateBytes = snapshot.References!.Keys is null ? snapshot.References.StateBytes : null;

    /// <summary>The stored snapshot file, in format 2.</summary>
    public IFile StoredFile => storedFile;

    /// <summary>
    /// Null for a backup. For a transfer, the revision up to which the receiver already has the keys. Set it before measuring or reading.
    /// </summary>
    public long? Since { get; set; }

    /// <inheritdoc cref="SnapshotWriter.SkipsHash"/>
    public bool SkipsHash { get; set; }

    public bool IsMeasured => _stateBytes is not null;

    /// <summary>The length of the expanded file. Getting it scans all keys, unless <see cref="Measure"/> has already done so.</summary>
    public override long Length
    {
        get
        {
            while (_stateBytes is null) Measure(int.MaxValue);
            return SnapshotFormat.GetFileLength(_headerBytes, _stateBytes.Value);
        }
    }

    /// <summary>Enlarges the buffer of recent bytes, so that a transfer can resend the bytes that it has in flight.</summary>
    public void Keep(int inFlightBytes) => _keptBytes = Math.Max(_keptBytes, inFlightBytes + SpareBytes);

    /// <inheritdoc cref="Read"/>
    /// <summary>Performs one step of computing the length. It reads SSTables, but no values.</summary>
    public void Measure(int budgetBytes)
    {
        if (IsMeasured) return;
        if (_measuring is null)
        {
            var state = OpenState();
            _measuring = (state, snapshot.References!.Keys!.Expand(state, Since), new());
        }

        // Clear the progress during the step, so that the next step starts over after an exception.
        var (reader, keys, sink) = _measuring!.Value;
        _measuring = null;

        // Once the keys are measured, add what follows the list of SSTables in the stored snapshot: the rest of the current block, and all
        // blocks that were not read.
        if (keys.WriteNext(sink, budgetBytes)) _measuring = (reader, keys, sink);
        else _stateBytes = sink.TotalBytes + reader.ReadRest().Length + snapshot.References!.StateBytes - reader.References.StateBytes;
    }

    /// <inheritdoc cref="Read"/>
    /// <summary>
    /// Generates up to about <paramref name="budgetBytes"/> toward an offset. Returns true once the offset is reached, so that a read there
    /// is cheap.
    /// </summary>
    public bool Seek(long offset, int budgetBytes) => Produce(offset, offset, keptBytes: _keptBytes, budgetBytes).Length >= offset;

    /// <exception cref="ValueUnavailableException">A value is corrupt.</exception>
    /// <exception cref="SnapshotDamagedException">The stored snapshot file is corrupt.</exception>
    public override int Read(long offset, Span<byte> into) =>
        Produce(offset, Math.Min(offset + into.Length, Length), _keptBytes + into.Length, long.MaxValue).Read(offset, into);

    public override void Dispose()
    {
        _expansion?.Writer.Dispose();
        storedFile.Dispose();
    }

    /// <summary>
    /// Generates bytes up to offset <paramref name="end"/> or until the budget is spent, and returns the buffer of recent bytes. It starts
    /// over if <paramref name="start"/> is no longer buffered.
    /// </summary>
    private FileWindow Produce(long start, long end, int keptBytes, long budgetBytes)
    {
        if (_expansion is null || start < _expansion.Window.Start)
        {
            _expansion?.Writer.Dispose();
            var (window, state) = (new FileWindow(), OpenState());
            var keysInTables = snapshot.References!.Keys?.Expand(state, Since);
            _expansion = new(state, new(window, _header) { SkipsHash = SkipsHash }, window, keysInTables);
        }

        var (reader, writer, output, keys) = _expansion;
        output.KeepFrom = start - keptBytes;

        // Clear the progress during the loop, so that the next read starts over after an exception.
        _expansion = null;
        for (var first = output.Length; output.Length < end && output.Length - first < budgetBytes;)
        {
            // First write the keys from the SSTables, if any. Then copy the rest of the stored snapshot.
            if (keys is null)
            {
                if (reader.References.StateBytes == snapshot.References!.StateBytes) writer.Complete();
                else CopyRun(reader, writer);
            }
            else if (!keys.WriteNext(writer, ReferenceWriter.MaxRunBytes))
            {
                writer.Write(reader.ReadRest());
                keys = null;
            }
        }

        _expansion = new(reader, writer, output, keys);
        return output;
    }

    private ReferenceReader OpenState() => new(new SnapshotReader(storedFile, snapshot.Path, withHash: false), values);

    /// <summary>
    /// Copies the next run (a block of literal bytes) from the stored snapshot, followed by the value that the run refers to, if any.
    /// </summary>
    private void CopyRun(ReferenceReader reader, SnapshotWriter writer)
    {
        writer.Write(reader.ReadRun(out var reference));
        if (reference is not var (_, location, length, crc)) return;
        var buffer = BufferPool.Rent(length);
        if (!values.TryReadCached(location, crc, buffer.AsSpan(0, length))) values.Read(location, crc, buffer.AsSpan(0, length));
        writer.Write(buffer.AsSpan(0, length));
        BufferPool.Return(buffer);
    }

    private sealed record Expansion(ReferenceReader Reader, SnapshotWriter Writer, FileWindow Window, IStateCapture? Keys);
}
