using System.Buffers;
using System.Buffers.Binary;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Lets offline commands load a self-contained snapshot (format 1) that may be larger than memory. Large values are skipped during the
/// load, and read from the file on demand.
/// </summary>
/// <remarks>
/// A value can span several checksummed blocks of the file, so its location encodes two numbers: its file offset, and the number of bytes
/// that remain in its first block.
/// </remarks>
/// <param name="reader">The snapshot, of which only the header has been read.</param>
/// <param name="file">The same file. It must stay open while values are read.</param>
/// <param name="path">The path, for errors.</param>
/// <param name="inlineBytes">The size of the largest value that is loaded.</param>
internal sealed class InPlaceReader(SnapshotReader reader, IFile file, string path, int inlineBytes) : ValueSource, ISnapshotSource
{
    private const int ChunkBytes = 64 << 10;

    /// <summary>The file offset at which the most recently located block ends.</summary>
    private long _blockEnd = file.Length - reader.MaxRemainingBytes;

    public long MaxRemainingBytes => reader.MaxRemainingBytes;

    public void Read(Span<byte> into) => reader.Read(into);

    public byte ReadByte() => reader.ReadByte();

    /// <summary>Skips the next value and returns its location, or returns null if the caller must read the value itself.</summary>
    public ValueReference? ReadReference(long length)
    {
        if (length <= inlineBytes || length > Math.Min(MaxRemainingBytes, Array.MaxLength)) return null;
        var offset = file.Length - MaxRemainingBytes;
        while (_blockEnd < offset) _blockEnd += SnapshotFormat.BlockHeaderBytes + ReadBlockLength(_blockEnd);
        var location = ((ulong)offset * SnapshotFormat.MaxBlockBytes) + (ulong)(_blockEnd - offset);
        return new(this, (long)location, (int)length, Skip((int)length));
    }

    public override void Read(StoredValue value, Span<byte> into, bool fillsCache)
    {
        var (start, remainder) = Math.DivRem((ulong)value.Reference!.Value.Location, SnapshotFormat.MaxBlockBytes);
        var (offset, leftInBlock) = ((long)start, (int)remainder);
        for (var rest = into; !rest.IsEmpty; leftInBlock = 0)
        {
            if (leftInBlock == 0) (leftInBlock, offset) = (ReadBlockLength(offset), offset + SnapshotFormat.BlockHeaderBytes);
            var count = Math.Min(leftInBlock, rest.Length);
            offset += file.Read(offset, rest[..count]);
            rest = rest[count..];
        }

        if (Crc32C.Append(0, into) != value.Crc) throw FileChangedError();
    }

    public SnapshotDamagedException CorruptionError(string problem) => reader.CorruptionError(problem);

    public NewerFormatException NewerFormatError(string problem) => reader.NewerFormatError(problem);

    private SnapshotRefusedException FileChangedError() => new(path, "it has changed while it was being read");

    /// <summary>Returns the checksum of the skipped bytes.</summary>
    private uint Skip(int length)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(ChunkBytes);
        var crc = 0u;
        for (var left = length; left > 0; left -= ChunkBytes)
        {
            var chunk = buffer.AsSpan(0, Math.Min(left, ChunkBytes));
            reader.Read(chunk);
            crc = Crc32C.Append(crc, chunk);
        }

        ArrayPool<byte>.Shared.Return(buffer);
        return crc;
    }

    private int ReadBlockLength(long offset)
    {
        Span<byte> bytes = stackalloc byte[sizeof(int)];
        var length = file.Read(offset, bytes) == bytes.Length ? BinaryPrimitives.ReadInt32LittleEndian(bytes) : 0;
        return length is > 0 and <= SnapshotFormat.MaxBlockBytes ? length : throw FileChangedError();
    }
}
