using System.Buffers.Binary;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>The references of a snapshot of format 2.</summary>
internal sealed class SnapshotReferences
{
    /// <summary>The numbers of the value files and index files.</summary>
    public HashSet<int> Files { get; } = [];

    /// <summary>The length of the state with all its values in place.</summary>
    public long StateBytes { get; set; }

    /// <summary>Null unless the state lists index files instead of keys.</summary>
    public IFileList? Keys { get; set; }
}

/// <summary>The index files of a snapshot.</summary>
internal interface IFileList
{
    /// <summary>Reads the state up to the end of the list, and returns what replaces that part in a backup or a transfer.</summary>
    /// <param name="state">The start of the state.</param>
    /// <param name="since">Null for a backup. For a transfer, the revision up to which the receiver has the keys.</param>
    IStateCapture Expand(ReferenceReader state, long? since);
}

/// <summary>
/// Writes a state in which values are replaced by references (docs/internals/formats.md, "References"). The state is cut into runs. Each
/// has a length, bytes of the state, and possibly the reference to the value that follows them. So the values can be put back without
/// understanding the state.
/// </summary>
internal sealed class ReferenceWriter(ISnapshotSink inner) : ISnapshotSink
{
    public const int MaxRunBytes = 0x7fff;
    public const int HasReference = 0x8000;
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
