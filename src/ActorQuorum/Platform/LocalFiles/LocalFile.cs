using System.Buffers.Binary;
using ActorQuorum.Platform.Files;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Platform.LocalFiles;

/// <summary>
/// The <see cref="IFile"/> implementation for a real disk: unbuffered positional reads and appends, with a full disk reported as
/// <see cref="DiskFullException"/>. Opened by <see cref="LocalFileSystem"/>.
/// </summary>
internal sealed class LocalFile : IFile
{
    /// <summary>
    /// The error codes for a full disk: ERROR_DISK_FULL and ERROR_HANDLE_DISK_FULL on Windows, and ENOSPC and EDQUOT on Linux and macOS.
    /// </summary>
    private static readonly int[] DiskFullCodes =
        OperatingSystem.IsWindows() ? [unchecked((int)0x80070070), unchecked((int)0x80070027)]
        : OperatingSystem.IsLinux() ? [28, 122] // ENOSPC, EDQUOT
        : [28, 69];

    private static readonly byte[] Zeros = new byte[64 << 10];

    private readonly FileStream _stream;
    private readonly SafeFileHandle _handle;
    private readonly string _path;
    private bool _isPreallocated;
    private FileIdentity? _identity;

    /// <summary>
    /// The offset and the first eight bytes of the last append. Reading them back shows whether an older copy has overwritten this file.
    /// </summary>
    private (long Offset, long Bytes)? _lastAppend;

    public LocalFile(string path, bool create)
        : this(path, PrivateFiles.Open(path, create ? FileMode.OpenOrCreate : FileMode.Open, FileShare.Read | FileShare.Delete))
    {
    }

    private LocalFile(string path, FileStream stream)
    {
        _path = path;
        _stream = stream;
        _handle = stream.SafeFileHandle;
        try
        {
            Length = RandomAccess.GetLength(_handle);
        }
        catch (NotSupportedException e)
        {
            _stream.Dispose();
            throw new IOException($"{path} is a pipe or a device, not a regular file.", e);
        }
    }

    public static LocalFile OpenRead(string path) =>
        new(path, new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0));

    public long Length { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        Write(bytes, Length);
        if (BinaryPrimitives.TryReadInt64LittleEndian(bytes, out var first)) _lastAppend = (Length, first);
        Length += bytes.Length;
    }

    public void RewriteTail(long offset, ReadOnlySpan<byte> bytes)
    {
        Length = offset;
        Append(bytes);
        SetLength();
    }

    public string? FindChange()
    {
        if ((_identity ??= new(_handle, _path)).FindChange(Length) is { } change) return change;
        if (_lastAppend is not var (offset, first)) return null;
        Span<byte> found = stackalloc byte[sizeof(long)];
        return Read(offset, found) == found.Length && BinaryPrimitives.ReadInt64LittleEndian(found) == first ? null : FileChange.Replaced;
    }

    public void Preallocate(int bytes)
    {
        _isPreallocated = true;
        try
        {
            for (int written = 0; written < bytes; written += Zeros.Length)
                Write(Zeros.AsSpan(0, Math.Min(Zeros.Length, bytes - written)), Length + written);
        }
        catch (DiskFullException)
        {
            // Release the partial preallocation. The next append may still fit.
            Trim();
        }
    }

    public void Trim()
    {
        if (_isPreallocated) SetLength();
        _isPreallocated = false;
    }

    public int Read(long offset, Span<byte> into)
    {
        int total = 0;
        while (total < into.Length)
        {
            int read = RandomAccess.Read(_handle, into[total..], offset + total);
            if (read == 0)
                break;
            total += read;
        }

        return total;
    }

    public bool TryReadAtOnce(long offset, Span<byte> into) => PlatformCalls.TryReadCached(_handle, offset, into);

    public void Uncache()
    {
        if (_lastAppend is { Offset: > 0 and var offset }) PlatformCalls.Uncache(_handle, offset);
    }

    public void Flush()
    {
        try
        {
            PlatformCalls.FlushData(_handle, _path);
        }
        catch (IOException failure) when (DiskFullCodes.Contains(failure.HResult))
        {
            // Some file systems report a full disk only when they flush.
            throw new DiskFullException(_path, failure);
        }
    }

    public void Dispose() => _stream.Dispose();

    private void SetLength() =>
        LockedFileRetry.Wait(_path, () => WindowsFiles.TryUse(() => RandomAccess.SetLength(_handle, Length)), Thread.Sleep);

    private void Write(ReadOnlySpan<byte> bytes, long offset)
    {
        try
        {
            RandomAccess.Write(_handle, bytes, offset);
        }
        catch (IOException failure) when (DiskFullCodes.Contains(failure.HResult))
        {
            throw new DiskFullException(_path, failure);
        }
    }
}
