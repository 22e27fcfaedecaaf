using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// Reads a snapshot block by block, verifying each block's checksum before returning its bytes. The snapshot as a whole is known to be
/// valid only after <see cref="Finish"/>. This class is not thread-safe.
/// </summary>
internal sealed class SnapshotReader : ISnapshotSource, IDisposable
{
    private readonly IFile _file;
    private readonly string _path;
    private readonly IncrementalHash? _hash;
    private byte[] _block = [];
    private int _filled;
    private int _consumed;
    private long _offset;
    private uint _crc;
    private bool _isAtEnd;

    /// <summary>
    /// Takes ownership of the file and verifies its header. Block checksums are always verified. The file's SHA-256 hash is verified only
    /// if <paramref name="withHash"/> is true.
    /// </summary>
    public SnapshotReader(IFile file, string path, bool withHash)
    {
        (_file, _path) = (file, path);
        Header = ReadHeader(file, path, out byte[] bytes);
        _hash = withHash ? IncrementalHash.CreateHash(HashAlgorithmName.SHA256) : null;
        _hash?.AppendData(bytes);
        _crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(bytes.Length - sizeof(uint)));
        _offset = bytes.Length;
    }

    public SnapshotHeader Header { get; }

    public long MaxRemainingBytes => _file.Length - _offset + _filled - _consumed;

    public void Read(Span<byte> into)
    {
        while (!into.IsEmpty)
        {
            if (_consumed == _filled && !NextBlock())
                throw CorruptionError("the state is incomplete");
            ReadOnlySpan<byte> slice = _block.AsSpan(_consumed, Math.Min(into.Length, _filled - _consumed));
            slice.CopyTo(into);
            _consumed += slice.Length;
            into = into[slice.Length..];
        }
    }

    public byte ReadByte() => _consumed < _filled || NextBlock() ? _block[_consumed++] : throw CorruptionError("the state is incomplete");

    /// <summary>Returns the rest of the current block, or the next block. Empty at the end of the state.</summary>
    public ReadOnlySpan<byte> ReadSome()
    {
        if (_consumed == _filled && !NextBlock())
            return [];
        (int start, _consumed) = (_consumed, _filled);
        return _block.AsSpan(start.._filled);
    }

    public SnapshotDamagedException CorruptionError(string problem) => new(_path, _offset, problem);

    public NewerFormatException NewerFormatError(string problem) => new(_path, _offset - _filled + _consumed, problem);

    /// <summary>Skips the rest of the state, but still verifies its checksums.</summary>
    public void Skip()
    {
        while (NextBlock())
        {
        }

        _consumed = _filled;
    }

    /// <summary>Checks that the state ends here and that the file is complete. Also checks the hash, if requested.</summary>
    public void Finish()
    {
        if (_consumed < _filled || (!_isAtEnd && NextBlock()))
            throw CorruptionError("there are unexpected bytes after the state");
        if (_hash is null)
            return;
        Span<byte> stored = stackalloc byte[SnapshotFormat.HashBytes];
        if (_file.Read(_file.Length - SnapshotFormat.HashBytes, stored) < stored.Length || !stored.SequenceEqual(_hash.GetHashAndReset()))
            throw CorruptionError("its SHA-256 does not match");
    }

    public void Dispose()
    {
        _file.Dispose();
        _hash?.Dispose();
    }

    /// <summary>Reads and verifies the next block. After the last block, verifies the trailer and returns false.</summary>
    private bool NextBlock()
    {
        if (_isAtEnd)
            return false;
        Span<byte> header = stackalloc byte[SnapshotFormat.BlockHeaderBytes];
        if (_file.Read(_offset, header) < header.Length)
            throw CorruptionError("the file is truncated");
        int length = BinaryPrimitives.ReadInt32LittleEndian(header);
        if (length == 0)
            return CheckTrailer(header);
        if (length < 0 || length > SnapshotFormat.MaxBlockBytes)
            throw CorruptionError($"a block has a length of {length} bytes, but the limit is {SnapshotFormat.MaxBlockBytes}");
        if (length > _file.Length - _offset - header.Length)
            throw CorruptionError($"a block has a length of {length} bytes, but only {_file.Length - _offset - header.Length} follow");
        if (_block.Length < length)
            _block = new byte[length];
        Span<byte> block = _block.AsSpan(0, length);
        if (_file.Read(_offset + header.Length, block) < length)
            throw CorruptionError("a block is incomplete");
        CheckCrc(header, block, "a block");
        _offset += header.Length + length;
        (_filled, _consumed) = (length, 0);
        return true;
    }

    private bool CheckTrailer(ReadOnlySpan<byte> header)
    {
        Span<byte> stored = stackalloc byte[sizeof(long)];
        if (_file.Read(_offset + header.Length, stored) < stored.Length)
            throw CorruptionError("the end of the snapshot is incomplete");
        CheckCrc(header, stored, "its end");
        long length = BinaryPrimitives.ReadInt64LittleEndian(stored);
        if (length != _file.Length || length != SnapshotFormat.GetFileLength(_offset))
            throw CorruptionError($"the file has {_file.Length} bytes, but should have {length}");
        byte[] padding = new byte[length - SnapshotFormat.HashBytes - _offset - SnapshotFormat.TrailerBytes];
        if (_file.Read(_offset + SnapshotFormat.TrailerBytes, padding) < padding.Length || padding.AsSpan().ContainsAnyExcept((byte)0))
            throw CorruptionError("there are unexpected bytes between the end and the hash");
        _hash?.AppendData(padding);
        _offset = length;
        (_filled, _consumed, _isAtEnd) = (0, 0, true);
        return false;
    }

    /// <summary>Reads the header. Closes the file on failure, because the caller then has no reader to dispose.</summary>
    private static SnapshotHeader ReadHeader(IFile file, string path, out byte[] bytes)
    {
        try
        {
            return SnapshotHeader.Read(file, path, out bytes);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private void CheckCrc(ReadOnlySpan<byte> header, ReadOnlySpan<byte> bytes, string what)
    {
        uint crc = Crc32C.Append(Crc32C.Append(_crc, header[..sizeof(int)]), bytes);
        if (crc != BinaryPrimitives.ReadUInt32LittleEndian(header[sizeof(int)..]))
            throw CorruptionError($"the checksum of {what} does not match");
        _crc = crc;
        _hash?.AppendData(header);
        _hash?.AppendData(bytes);
    }
}
