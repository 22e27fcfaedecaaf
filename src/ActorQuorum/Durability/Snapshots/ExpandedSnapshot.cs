using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// Reads a snapshot of format 2 as a file of format 1, with its keys and values in place. Its bytes are produced only as they
/// are read, and are the same each time. Reading backwards starts again from the beginning, unless the bytes are among the last ones
/// (<see cref="Keep"/>). This class is not thread-safe.
/// </summary>
/// <param name="index">The snapshot's file. It is closed with this object.</param>
/// <param name="snapshot">The snapshot.</param>
/// <param name="values">The store that has the values.</param>
internal sealed class ExpandedSnapshot(IFile index, SnapshotFile snapshot, ValueStore values) : ReadOnlyFile
{
    private const int SpareBytes = 256 << 10;

    private readonly int _headerBytes = snapshot.Header.ToBytes().Length;
    private readonly SnapshotHeader _header = snapshot.Header with { HasReferences = false };
    private int _keptBytes = 2 * SpareBytes;
    private Expansion? _expansion;
    private (ReferenceReader Reader, IStateCapture Keys, CountingSink Sink)? _measuring;
    private long? _stateBytes = snapshot.References!.Keys is null ? snapshot.References.StateBytes : null;

    /// <summary>The file of format 2.</summary>
    public IFile Index => index;

    /// <summary>See <see cref="IFileList.Expand"/>. Set it before anything is measured or read.</summary>
    public long? Since { get; set; }

    public bool IsMeasured => _stateBytes is not null;

    /// <summary>Getting it reads all keys, unless <see cref="Measure"/> has done that.</summary>
    public override long Length
    {
        get
        {
            while (_stateBytes is null) Measure(int.MaxValue);
            return SnapshotFormat.GetFileLength(_headerBytes, _stateBytes.Value);
        }
    }

    /// <summary>Keeps more bytes than a transfer has in flight.</summary>
    public void Keep(int inFlightBytes) => _keptBytes = Math.Max(_keptBytes, inFlightBytes + SpareBytes);

    /// <summary>Takes a step toward <see cref="IsMeasured"/>. It reads index files, but no values.</summary>
    /// <inheritdoc cref="Read"/>
    public void Measure(int budgetBytes)
    {
        if (IsMeasured) return;
        if (_measuring is null && OpenState() is var state) _measuring = (state, snapshot.References!.Keys!.Expand(state, Since), new());

        // After an exception, the next step must start again.
        var (reader, keys, sink) = _measuring!.Value;
        _measuring = null;
        if (keys.WriteNext(sink, budgetBytes)) _measuring = (reader, keys, sink);
        else _stateBytes = sink.TotalBytes + reader.ReadRest().Length + snapshot.References!.StateBytes - reader.References.StateBytes;
    }

    /// <summary>Moves about <paramref name="budgetBytes"/> toward an offset. Returns true if a read there is cheap.</summary>
    /// <inheritdoc cref="Read"/>
    public bool Seek(long offset, int budgetBytes) => Produce(offset, offset, keptBytes: _keptBytes, budgetBytes).Length >= offset;

    /// <exception cref="ValueUnavailableException">A value is damaged.</exception>
    /// <exception cref="SnapshotDamagedException">The file of format 2 is damaged.</exception>
    public override int Read(long offset, Span<byte> into) =>
        Produce(offset, Math.Min(offset + into.Length, Length), _keptBytes + into.Length, long.MaxValue).Read(offset, into);

    public override void Dispose()
    {
        _expansion?.Writer.Dispose();
        index.Dispose();
    }

    private FileWindow Produce(long start, long end, int keptBytes, long budgetBytes)
    {
        if (_expansion is null || start < _expansion.Window.Start)
        {
            _expansion?.Writer.Dispose();
            var (window, state) = (new FileWindow(), OpenState());
            _expansion = new(state, new(window, _header), window, snapshot.References!.Keys?.Expand(state, Since));
        }

        var (reader, writer, output, keys) = _expansion;
        output.KeepFrom = start - keptBytes;

        // After an exception in the middle of a run, the next read must start again.
        _expansion = null;
        for (var first = output.Length; output.Length < end && output.Length - first < budgetBytes;)
        {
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

    private ReferenceReader OpenState() => new(new SnapshotReader(index, snapshot.Path, withHash: false), values);

    private void CopyRun(ReferenceReader reader, SnapshotWriter writer)
    {
        writer.Write(reader.ReadRun(out var reference));
        if (reference is not var (_, location, length, crc)) return;
        var buffer = BufferPool.Rent(length);
        values.Read(location, crc, buffer.AsSpan(0, length));
        writer.Write(buffer.AsSpan(0, length));
        BufferPool.Return(buffer);
    }

    private sealed record Expansion(ReferenceReader Reader, SnapshotWriter Writer, FileWindow Window, IStateCapture? Keys);
}
