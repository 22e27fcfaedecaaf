using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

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
    public SnapshotWriter(IFile file, SnapshotHeader header, int blockBytes = SnapshotFormat.BlockBytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(blockBytes, SnapshotFormat.MaxBlockBytes);
        _file = file;
        _blockBytes = blockBytes;

        // Rent the buffer, because a new array of this size would stay on the large object heap until a full garbage collection.
        _block = BufferPool.Rent(SnapshotFormat.BlockHeaderBytes + blockBytes);
        byte[] bytes = header.ToBytes();
        _crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(bytes.Length - sizeof(uint)));
        Append(bytes);
    }

    public long WrittenBytes { get; private set; }

    public long FileBytes => _file.Length;

    /// <summary>
    /// Called with the size of each block before it is written. The callback throws if the write would use reserved disk space.
    /// </summary>
    public Action<long>? RequireFreeSpace { get; set; }

    /// <summary>Whether to leave the blocks out of the hash, for a reader that ignores it.</summary>
    public bool SkipsHash { get; init; }

    /// <summary>The SHA-256 hash of the file, available after <see cref="Complete"/>.</summary>
    public byte[] Hash { get; private set; } = [];

    public void Write(ReadOnlySpan<byte> bytes)
    {
        WrittenBytes += bytes.Length;
        while (!bytes.IsEmpty)
        {
            Span<byte> free = _block.AsSpan(SnapshotFormat.BlockHeaderBytes + _filled, _blockBytes - _filled);
            ReadOnlySpan<byte> slice = bytes[..Math.Min(bytes.Length, free.Length)];
            slice.CopyTo(free);
            _filled += slice.Length;
            bytes = bytes[slice.Length..];
            if (slice.Length == free.Length)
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
        long length = SnapshotFormat.GetFileLength(_file.Length);
        byte[] trailer = new byte[length - _file.Length - SnapshotFormat.HashBytes];
        BinaryPrimitives.WriteInt64LittleEndian(trailer.AsSpan(SnapshotFormat.BlockHeaderBytes), length);
        BinaryPrimitives.WriteUInt32LittleEndian(trailer.AsSpan(sizeof(int)), ComputeCrc(trailer.AsSpan(0, SnapshotFormat.TrailerBytes)));
        Append(trailer);
        Hash = _hash.GetHashAndReset();
        _file.Append(Hash);
    }

    public void Dispose()
    {
        if (_block.Length == 0)
            return;
        BufferPool.Return(_block);
        _block = [];
        _file.Dispose();
        _hash.Dispose();
    }

    private void AppendBlock()
    {
        Span<byte> block = _block.AsSpan(0, SnapshotFormat.BlockHeaderBytes + _filled);
        RequireFreeSpace?.Invoke(block.Length);
        BinaryPrimitives.WriteInt32LittleEndian(block, _filled);
        _crc = ComputeCrc(block);
        BinaryPrimitives.WriteUInt32LittleEndian(block[sizeof(int)..], _crc);
        Append(block);
        _filled = 0;
    }

    /// <summary>
    /// Computes the CRC of a block, seeded with the previous block's CRC, so that missing, repeated or reordered blocks are detected.
    /// </summary>
    private uint ComputeCrc(ReadOnlySpan<byte> block) =>
        Crc32C.Append(Crc32C.Append(_crc, block[..sizeof(int)]), block[SnapshotFormat.BlockHeaderBytes..]);

    private void Append(ReadOnlySpan<byte> bytes)
    {
        _file.Append(bytes);
        if (!SkipsHash) _hash.AppendData(bytes);
    }
}
