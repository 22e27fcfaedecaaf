using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Platform.LocalFiles;

/// <summary>
/// File system calls that .NET does not offer: directory flushes, advisory locks, hard links and page cache control. On Unix, this includes
/// file flushes, because <see cref="RandomAccess.FlushToDisk"/> ignores errors.
/// </summary>
internal static partial class PlatformCalls
{
    // In order: EINTR, EINVAL, ENOTTY, F_FULLFSYNC, LOCK_EX, LOCK_NB, RWF_NOWAIT and POSIX_FADV_DONTNEED.
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;
    private const int NotATerminal = 25;
    private const int FullSync = 51;
    private const int LockExclusive = 2;
    private const int LockNonBlocking = 4;
    private const int ReadNoWait = 8;
    private const int NotNeeded = 4;

    private static bool s_canReadCached = OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    /// <summary>Whether the error is EWOULDBLOCK (11 on Linux, 35 on macOS), which means that the file is already locked.</summary>
    public static bool IsHeldElsewhere(int errorNumber) => errorNumber == (OperatingSystem.IsLinux() ? 11 : 35);

    /// <summary>Makes the data of a file durable, with the metadata that is needed to read it.</summary>
    public static void FlushData(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows())
            RandomAccess.FlushToDisk(file);
        else
            ThrowIfFailed(OperatingSystem.IsLinux() ? Call(FDataSync, file) : FlushAll(file), path);
    }

    /// <summary>Makes a directory's entries durable.</summary>
    public static void FlushDirectory(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            WindowsFiles.FlushDirectory(directory);
            return;
        }

        // .NET cannot open a handle to a directory. The flags value 0 is O_RDONLY on every Unix.
        using SafeFileHandle handle = Open(directory, 0);
        if (handle.IsInvalid)
        {
            int error = Marshal.GetLastPInvokeError();
            throw new IOException($"Opening the directory {directory} to flush it failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }

        FlushDirectory(handle, directory);
    }

    /// <summary>Flushes an open directory on Unix. Some network file systems cannot flush directories, which is not an error.</summary>
    public static void FlushDirectory(SafeFileHandle directory, string path)
    {
        int error = FlushAll(directory);
        if (!IsUnsupported(error))
            ThrowIfFailed(error, path);
    }

    /// <summary>Takes the advisory lock of an open file. Returns false if it is already locked.</summary>
    public static bool TryLockExclusively(SafeFileHandle file, string path)
    {
        if (Lock(file, LockExclusive | LockNonBlocking) == 0)
            return true;
        int error = Marshal.GetLastPInvokeError();
        return IsHeldElsewhere(error)
            ? false
            : throw new IOException($"Locking {path} failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    /// <summary>Creates a hard link. Returns false if that fails for any reason.</summary>
    public static bool TryLink(string existing, string added) =>
        OperatingSystem.IsWindows() ? WindowsFiles.TryLink(existing, added) : Link(existing, added) == 0;

    /// <summary>Fills a buffer from Linux's page cache. Returns false if that is not possible.</summary>
    public static unsafe bool TryReadCached(SafeFileHandle file, long offset, Span<byte> into)
    {
        if (!s_canReadCached) return false;
        try
        {
            fixed (byte* start = into) return ReadVectors(file, [(nint)start, into.Length], 1, offset, ReadNoWait) == into.Length;
        }
        catch (EntryPointNotFoundException)
        {
            return s_canReadCached = false;
        }
    }

    /// <summary>Drops the start of a file from Linux's page cache. This is only advice, so an error does not matter.</summary>
    public static void Uncache(SafeFileHandle file, long length)
    {
        if (OperatingSystem.IsLinux() && Environment.Is64BitProcess) _ = Advise(file, 0, length, NotNeeded);
    }

    /// <summary>Flushes data and metadata, and returns the error number or zero.</summary>
    private static int FlushAll(SafeFileHandle file)
    {
        // On macOS, fsync leaves the data in the drive's cache. It is only a fallback for file systems without F_FULLFSYNC.
        if (OperatingSystem.IsMacOS() && Call(static handle => Control(handle, FullSync), file) is var error && !IsUnsupported(error))
            return error;
        return Call(FSync, file);
    }

    /// <summary>Returns the error number or zero. Only EINTR is retried, because a flush after a failed one can falsely succeed.</summary>
    private static int Call(Func<SafeFileHandle, int> flush, SafeFileHandle file)
    {
        while (flush(file) == -1)
        {
            int error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
                return error;
        }

        return 0;
    }

    /// <summary>Whether the error is EINVAL, ENOTTY or ENOTSUP (95 on Linux, 45 on macOS).</summary>
    private static bool IsUnsupported(int error) =>
        error is InvalidArgument or NotATerminal || error == (OperatingSystem.IsLinux() ? 95 : 45);

    private static void ThrowIfFailed(int error, string path)
    {
        if (error != 0)
            throw new IOException($"Flushing {path} failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    [LibraryImport("libc", EntryPoint = "preadv2")]
    private static partial nint ReadVectors(SafeFileHandle file, ReadOnlySpan<nint> vectors, int count, long offset, int flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "link", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Link(string existing, string added);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Lock(SafeFileHandle file, int operation);
}
