using System.Buffers.Binary;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// The files of the data directory that a snapshot of format 2 refers to. They must not be deleted while that snapshot exists.
/// </summary>
internal sealed class SnapshotReferences
{
    /// <summary>The numbers of the value files and SSTables.</summary>
    public HashSet<int> Files { get; } = [];

    /// <summary>The length that the state would have with all its values inline.</summary>
    public long StateBytes { get; set; }

    /// <summary>The snapshot's SSTables, or null if the snapshot contains its keys itself.</summary>
    public IFileList? Keys { get; set; }
}

/// <summary>The list of SSTables that a snapshot contains instead of its keys, like the manifest of an LSM tree.</summary>
internal interface IFileList
{
    /// <summary>
    /// Reads the state up to the end of the list, and returns a capture that writes the keys themselves, for a backup or a transfer.
    /// </summary>
    /// <param name="state">The start of the state.</param>
    /// <param name="since">Null for a backup. For a transfer, the revision up to which the receiver has the keys.</param>
    IStateCapture Expand(ReferenceReader state, long? since);
}

/// <summary>
/// Encodes a node's own snapshot (format 2), in which large values are replaced by references to the value files that already hold them, so
/// that taking a snapshot does not copy those values.
/// </summary>
/// <remarks>
/// The state is cut into <i>runs</i>. Each run has a length, that many bytes of state, and optionally a reference to the value that
/// follows. <see cref="ExpandedSnapshot"/> can therefore put the values back without parsing the state (docs/internals/formats.md,
/// "References").
/// </remarks>
internal sealed class ReferenceWriter(ISnapshotSink inner) : ISnapshotSink
{
    public const int MaxRunBytes = 0x7fff;

    /// <summary>The flag in a run's two-byte length which says that a reference follows the run.</summary>
    public const int HasReference = 0x8000;

    /// <summary>The size of a reference: the value's location (8 bytes), length (4 bytes) and checksum (4 bytes).</summary>
    public const int ReferenceBytes = 16;

    private readonly byte[] _run = new byte[sizeof(ushort) + MaxRunBytes + ReferenceBytes];
    private int _filled;

    public SnapshotReferences References { get; } = new();

    public long WrittenBytes => inner.WrittenBytes + _filled;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_filled == MaxRunBytes) EndRun(null);
            var slice = bytes[..Math.Min(bytes.Length, MaxRunBytes - _filled)];
            slice.CopyTo(_run.AsSpan(sizeof(ushort) + _filled));
            _filled += slice.Length;
            bytes = bytes[slice.Length..];
        }
    }

    public void WriteValue(StoredValue value)
    {
        if (value.Reference is { } reference) EndRun(reference);
        else Write(value.Value.Span);
    }

    public void WriteReference(ValueReference reference) => EndRun(reference);

    public void Complete()
    {
        if (_filled > 0) EndRun(null);
    }

    private void EndRun(ValueReference? reference)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(_run, (ushort)(_filled | (reference is null ? 0 : HasReference)));
        var end = sizeof(ushort) + _filled;
        if (reference is var (_, location, length, crc))
        {
            BinaryPrimitives.WriteInt64LittleEndian(_run.AsSpan(end), location);
            BinaryPrimitives.WriteInt32LittleEndian(_run.AsSpan(end + 8), length);
            BinaryPrimitives.WriteUInt32LittleEndian(_run.AsSpan(end + 12), crc);
            References.Files.Add(ValueFiles.GetNumber(location));
            end += ReferenceBytes;
        }

        inner.Write(_run.AsSpan(0, end));
        References.StateBytes += _filled + (long)(reference?.Length ?? 0);
        _filled = 0;
    }
}
