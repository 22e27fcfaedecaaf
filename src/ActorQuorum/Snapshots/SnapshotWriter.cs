using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Files;

namespace ActorQuorum.Snapshots;

/// <summary>Writes a snapshot file: the header, checksummed blocks, the trailer and the hash. This class is not thread-safe.</summary>
internal sealed class SnapshotWriter : ISnapshotSink, IDisposable
{
    private readonly IFile _file;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly int _blockBytes;
    private byte[] _block;
    private int _filled;
    private uint _crc;
    private long _syncedBytes;

    /// <summary>Starts a snapshot in an empty file, and takes ownership of the file.</summary>
    public SnapshotWriter(IFile file, SnapshotHead head, int blockBytes = SnapshotFormat.BlockBytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(blockBytes, SnapshotFormat.LargestBlockBytes);
        _file = file;
        _blockBytes = blockBytes;

        // A new array of this size would go to the large object heap, which only a full collection frees.
        _block = ArrayPool<byte>.Shared.Rent(SnapshotFormat.BlockHeadBytes + blockBytes);
        byte[] bytes = head.ToBytes();
        _crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(bytes.Length - sizeof(uint)));
        Append(bytes);
    }

    public long WrittenBytes { get; private set; }

    public long FileBytes => _file.Length;

    /// <summary>The SHA-256 hash of the file, available after <see cref="Complete"/>.</summary>
    public byte[] Hash { get; private set; } = [];

    public void Write(ReadOnlySpan<byte> bytes)
    {
        WrittenBytes += bytes.Length;
        while (!bytes.IsEmpty)
        {
            Span<byte> room = _block.AsSpan(SnapshotFormat.BlockHeadBytes + _filled, _blockBytes - _filled);
            ReadOnlySpan<byte> fits = bytes[..Math.Min(bytes.Length, room.Length)];
            fits.CopyTo(room);
            _filled += fits.Length;
            bytes = bytes[fits.Length..];
            if (fits.Length == room.Length)
                AppendBlock();
        }
    }

    /// <summary>
    /// Makes the bytes written so far durable. Regular calls avoid one long flush at the end that would delay other writes.
    /// </summary>
    public void Flush()
    {
        if (_syncedBytes == _file.Length)
            return;
        _file.Flush();
        _syncedBytes = _file.Length;
    }

    /// <summary>Writes the last block, the trailer and the hash. Call <see cref="Flush"/> to make them durable.</summary>
    public void Complete()
    {
        if (_filled > 0)
            AppendBlock();
        long length = SnapshotFormat.LengthOf(_file.Length);
        byte[] end = new byte[length - _file.Length - SnapshotFormat.HashBytes];
        BinaryPrimitives.WriteInt64LittleEndian(end.AsSpan(SnapshotFormat.BlockHeadBytes), length);
        BinaryPrimitives.WriteUInt32LittleEndian(end.AsSpan(sizeof(int)), CrcOf(end.AsSpan(0, SnapshotFormat.EndBytes)));
        Append(end);
        Hash = _hash.GetHashAndReset();
        _file.Append(Hash);
    }

    public void Dispose()
    {
        if (_block.Length == 0)
            return;
        ArrayPool<byte>.Shared.Return(_block);
        _block = [];
        _file.Dispose();
        _hash.Dispose();
    }

    private void AppendBlock()
    {
        Span<byte> block = _block.AsSpan(0, SnapshotFormat.BlockHeadBytes + _filled);
        BinaryPrimitives.WriteInt32LittleEndian(block, _filled);
        _crc = CrcOf(block);
        BinaryPrimitives.WriteUInt32LittleEndian(block[sizeof(int)..], _crc);
        Append(block);
        _filled = 0;
    }

    /// <summary>
    /// Computes the CRC of a block, seeded with the previous block's CRC, so that missing, repeated or reordered blocks are detected.
    /// </summary>
    private uint CrcOf(ReadOnlySpan<byte> block) =>
        Crc32C.Append(Crc32C.Append(_crc, block[..sizeof(int)]), block[SnapshotFormat.BlockHeadBytes..]);

    private void Append(ReadOnlySpan<byte> bytes)
    {
        _file.Append(bytes);
        _hash.AppendData(bytes);
    }
}
