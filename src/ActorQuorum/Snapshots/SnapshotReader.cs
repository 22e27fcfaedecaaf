using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Files;

namespace ActorQuorum.Snapshots;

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
    private int _taken;
    private long _at;
    private uint _crc;
    private bool _isAtEnd;

    /// <summary>Takes ownership of the file and verifies its header. Block checksums are verified even if the hash is not.</summary>
    public SnapshotReader(IFile file, string path, bool withHash)
    {
        (_file, _path) = (file, path);
        Head = ReadHead(file, path, out byte[] bytes);
        _hash = withHash ? IncrementalHash.CreateHash(HashAlgorithmName.SHA256) : null;
        _hash?.AppendData(bytes);
        _crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(bytes.Length - sizeof(uint)));
        _at = bytes.Length;
    }

    public SnapshotHead Head { get; }

    public long MaxRemainingBytes => _file.Length - _at + _filled - _taken;

    public void Read(Span<byte> into)
    {
        while (!into.IsEmpty)
        {
            if (_taken == _filled && !NextBlock())
                throw Damaged("the state is incomplete");
            ReadOnlySpan<byte> given = _block.AsSpan(_taken, Math.Min(into.Length, _filled - _taken));
            given.CopyTo(into);
            _taken += given.Length;
            into = into[given.Length..];
        }
    }

    public SnapshotDamagedException Damaged(string what) => new(_path, _at, what);

    /// <summary>Skips the rest of the state, but still verifies its checksums.</summary>
    public void Skip()
    {
        while (NextBlock())
        {
        }

        _taken = _filled;
    }

    /// <summary>Checks that the state ends here and that the file is complete. Also checks the hash, if requested.</summary>
    public void Finish()
    {
        if (_taken < _filled || (!_isAtEnd && NextBlock()))
            throw Damaged("there are unexpected bytes after the state");
        if (_hash is null)
            return;
        Span<byte> stated = stackalloc byte[SnapshotFormat.HashBytes];
        if (_file.Read(_file.Length - SnapshotFormat.HashBytes, stated) < stated.Length || !stated.SequenceEqual(_hash.GetHashAndReset()))
            throw Damaged("its SHA-256 does not match");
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
        Span<byte> head = stackalloc byte[SnapshotFormat.BlockHeadBytes];
        if (_file.Read(_at, head) < head.Length)
            throw Damaged("the file ends too early");
        int length = BinaryPrimitives.ReadInt32LittleEndian(head);
        if (length == 0)
            return CheckEnd(head);
        if (length < 0 || length > SnapshotFormat.LargestBlockBytes)
            throw Damaged($"a block has a length of {length} bytes, but the limit is {SnapshotFormat.LargestBlockBytes}");
        if (length > _file.Length - _at - head.Length)
            throw Damaged($"a block has a length of {length} bytes, but only {_file.Length - _at - head.Length} follow");
        if (_block.Length < length)
            _block = new byte[length];
        Span<byte> block = _block.AsSpan(0, length);
        if (_file.Read(_at + head.Length, block) < length)
            throw Damaged("a block is incomplete");
        CheckCrc(head, block, "a block");
        _at += head.Length + length;
        (_filled, _taken) = (length, 0);
        return true;
    }

    private bool CheckEnd(ReadOnlySpan<byte> head)
    {
        Span<byte> stated = stackalloc byte[sizeof(long)];
        if (_file.Read(_at + head.Length, stated) < stated.Length)
            throw Damaged("the end of the snapshot is incomplete");
        CheckCrc(head, stated, "its end");
        long length = BinaryPrimitives.ReadInt64LittleEndian(stated);
        if (length != _file.Length || length != SnapshotFormat.LengthOf(_at))
            throw Damaged($"the file has {_file.Length} bytes, but should have {length}");
        byte[] padding = new byte[length - SnapshotFormat.HashBytes - _at - SnapshotFormat.EndBytes];
        if (_file.Read(_at + SnapshotFormat.EndBytes, padding) < padding.Length || padding.AsSpan().ContainsAnyExcept((byte)0))
            throw Damaged("there are unexpected bytes between the end and the hash");
        _hash?.AppendData(padding);
        _at = length;
        (_filled, _taken, _isAtEnd) = (0, 0, true);
        return false;
    }

    /// <summary>Closes the file on failure, because the constructor then throws and the caller has no reader to dispose.</summary>
    private static SnapshotHead ReadHead(IFile file, string path, out byte[] bytes)
    {
        try
        {
            return SnapshotHead.Read(file, path, out bytes);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private void CheckCrc(ReadOnlySpan<byte> head, ReadOnlySpan<byte> bytes, string what)
    {
        uint crc = Crc32C.Append(Crc32C.Append(_crc, head[..sizeof(int)]), bytes);
        if (crc != BinaryPrimitives.ReadUInt32LittleEndian(head[sizeof(int)..]))
            throw Damaged($"the checksum of {what} does not match");
        _crc = crc;
        _hash?.AppendData(head);
        _hash?.AppendData(bytes);
    }
}
