using System.Buffers.Binary;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// Decodes a snapshot that holds references to value files instead of large values (format 2). The stream consists of <i>runs</i> of state
/// bytes, each optionally followed by a reference (see <see cref="ReferenceWriter"/>). It registers the referenced files, but reads no
/// values.
/// </summary>
/// <param name="inner">The snapshot.</param>
/// <param name="values">The store with the value files. Null if only the header of the state is read.</param>
internal sealed class ReferenceReader(ISnapshotSource inner, ValueStore? values) : ISnapshotSource
{
    private const int MaxValueBytes = 256 << 20;

    private readonly byte[] _run = new byte[ReferenceWriter.MaxRunBytes + ReferenceWriter.ReferenceBytes];
    private int _length;
    private int _consumed;
    private ValueReference? _reference;

    public ValueStore? Values => values;

    public SnapshotReferences References { get; } = new();

    /// <summary>The value files that are missing or too short.</summary>
    public SortedSet<int> IncompleteFiles { get; } = [];

    public long MaxRemainingBytes => inner.MaxRemainingBytes + _length - _consumed;

    public void Read(Span<byte> into)
    {
        while (!into.IsEmpty)
        {
            if (_consumed == _length) LoadNextRun();
            var slice = _run.AsSpan(_consumed, Math.Min(into.Length, _length - _consumed));
            slice.CopyTo(into);
            _consumed += slice.Length;
            into = into[slice.Length..];
        }
    }

    public byte ReadByte()
    {
        if (_consumed == _length) LoadNextRun();
        return _run[_consumed++];
    }

    public ValueReference? ReadReference(long length)
    {
        if (_consumed < _length || _reference is not { } reference) return null;
        if (reference.Length != length) throw CorruptionError($"a value of {length} bytes refers to {reference.Length} bytes");
        _reference = null;
        OpenValueFile(reference.Location, reference.Length);
        return reference;
    }

    /// <summary>Registers the value file that holds these bytes, and schedules a check if the file is missing or too short.</summary>
    public void OpenValueFile(long location, int length)
    {
        References.Files.Add(ValueFiles.GetNumber(location));
        if (!values!.Files.Open(location, length) && IncompleteFiles.Add(ValueFiles.GetNumber(location)))
            values.RepairQueue.Suspect(location);
    }

    /// <summary>Returns what is left of the current run.</summary>
    public ReadOnlySpan<byte> ReadRest()
    {
        (var start, _consumed) = (_consumed, _length);
        return _run.AsSpan(start.._length);
    }

    /// <summary>Returns the bytes of the next run, which are valid until the next call, and the reference after them.</summary>
    public ReadOnlySpan<byte> ReadRun(out ValueReference? reference)
    {
        // A run begins with two bytes: its length in the lower 15 bits, and a flag for whether a reference follows.
        var head = inner.ReadByte() | (inner.ReadByte() << 8);
        var (length, hasReference) = (head & ReferenceWriter.MaxRunBytes, head >= ReferenceWriter.HasReference);
        if (length == 0) throw CorruptionError("a run is empty");
        inner.Read(_run.AsSpan(0, length + (hasReference ? ReferenceWriter.ReferenceBytes : 0)));
        reference = hasReference ? Decode(_run.AsSpan(length)) : null;
        References.StateBytes += length + (long)(reference?.Length ?? 0);
        return _run.AsSpan(0, length);
    }

    /// <summary>Checks that the last run was read completely.</summary>
    public void Finish()
    {
        if (_consumed < _length || _reference is not null) throw CorruptionError("there are unexpected bytes after the state");
    }

    public SnapshotDamagedException CorruptionError(string problem) => inner.CorruptionError(problem);

    public NewerFormatException NewerFormatError(string problem) => inner.NewerFormatError(problem);

    /// <summary>Decodes a reference: the location (8 bytes), the length (4 bytes) and the checksum (4 bytes).</summary>
    private ValueReference Decode(ReadOnlySpan<byte> bytes)
    {
        var (location, length) = (BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]));
        if (ValueFiles.GetNumber(location) < 1 || length is < 1 or > MaxValueBytes)
            throw CorruptionError("a reference to a value is invalid");
        References.Files.Add(ValueFiles.GetNumber(location));
        return new(values!, location, length, BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]));
    }

    private void LoadNextRun()
    {
        if (_reference is not null) throw CorruptionError("it has a reference where no value belongs");
        (_length, _consumed) = (ReadRun(out _reference).Length, 0);
    }
}
