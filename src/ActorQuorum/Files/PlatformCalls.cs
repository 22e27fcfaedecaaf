using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Files;

/// <summary>System calls that .NET does not offer.</summary>
internal static partial class PlatformCalls
{
    private const int Interrupted = 4;
    private const int LockExclusive = 2;
    private const int LockNonBlocking = 4;

    /// <summary>Whether the error is EWOULDBLOCK (11 on Linux, 35 on macOS), which means that the file is already locked.</summary>
    public static bool IsHeldElsewhere(int errorNumber) => errorNumber == (OperatingSystem.IsLinux() ? 11 : 35);

    /// <summary>Makes the data of a file durable, with the metadata that is needed to read it.</summary>
    public static void FlushData(SafeFileHandle file, string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        while (FDataSync(file) != 0)
        {
            // Retry after EINTR. Any other failure is fatal.
            int error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
                throw new IOException($"Flushing {path} failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }
    }

    /// <summary>Makes a directory's entries durable. This is unnecessary on Windows, because NTFS journals them.</summary>
    public static void FlushDirectory(string directory)
    {
        if (OperatingSystem.IsWindows())
            return;
        // .NET cannot open a handle to a directory. The flags value 0 is O_RDONLY on every Unix.
        using SafeFileHandle handle = Open(directory, 0);
        if (handle.IsInvalid)
        {
            int error = Marshal.GetLastPInvokeError();
            throw new IOException($"Opening the directory {directory} to flush it failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }

        RandomAccess.FlushToDisk(handle);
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

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Lock(SafeFileHandle file, int operation);
}
