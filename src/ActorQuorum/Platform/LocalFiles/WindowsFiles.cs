using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Platform.LocalFiles;

/// <summary>
/// Windows file system calls that .NET does not offer: durable renames, directory flushes, hard links, and free space for any path.
/// </summary>
internal static partial class WindowsFiles
{
    private const int FileNotFound = 2;
    private const int PathNotFound = 3;
    private const int AccessDenied = 5;
    private const int SharingViolation = 32;
    private const int UserMappedFile = 1224;
    private const int ErrorResult = unchecked((int)0x80070000);

    private const uint ReplaceExisting = 1;
    private const uint WriteThrough = 8;
    private const uint GenericWrite = 0x40000000;
    private const uint BackupSemantics = 0x02000000;

    /// <summary>Whether a call failed because the file is open or mapped elsewhere.</summary>
    public static bool IsSharingViolation(Exception failure) =>
        failure is IOException { HResult: (ErrorResult | SharingViolation) or (ErrorResult | UserMappedFile) };

    /// <summary>Makes a call, and returns false if it fails because the file is open or mapped elsewhere.</summary>
    public static bool TryUse(Action call)
    {
        try
        {
            call();
            return true;
        }
        catch (IOException e) when (IsSharingViolation(e))
        {
            return false;
        }
    }

    /// <summary>
    /// Renames a file and, unlike <see cref="File.Move(string, string)"/>, returns only when the rename is on disk. Returns false if one of
    /// the files is open elsewhere, which Windows reports as denied access for the target.
    /// </summary>
    public static bool TryMove(string from, string to, bool replaces)
    {
        if (MoveFile(Extend(from), Extend(to), WriteThrough | (replaces ? ReplaceExisting : 0)) != 0) return true;
        var error = Marshal.GetLastPInvokeError();
        return error is SharingViolation or AccessDenied ? false : throw CreateException(error, $"Renaming {from} to {to}");
    }

    /// <summary>
    /// Flushes a directory, and ignores a failure because not all file systems support this. A node then relies on NTFS, which persists
    /// name changes in order, at the latest with the next rename or the flush of a new file.
    /// </summary>
    public static void FlushDirectory(string directory)
    {
        using var handle = CreateFile(
            Extend(directory), GenericWrite, FileShare.ReadWrite | FileShare.Delete, 0, FileMode.Open, BackupSemantics, 0);
        if (!handle.IsInvalid) _ = FlushFileBuffers(handle);
    }

    public static bool TryLink(string existing, string added) => CreateHardLink(Extend(added), Extend(existing), 0) != 0;

    /// <summary>Unlike <see cref="DriveInfo"/>, this works for a network share, and for a volume that is mounted in a folder.</summary>
    public static (long FreeBytes, long SizeBytes) MeasureDisk(string directory)
    {
        // A share's name must end with a backslash.
        var path = Extend(directory).TrimEnd('\\') + '\\';
        return GetDiskFreeSpace(path, out var availableBytes, out var totalBytes, 0) != 0
            ? (long.CreateSaturating(availableBytes), long.CreateSaturating(totalBytes))
            : throw CreateException(Marshal.GetLastPInvokeError(), $"Measuring the free space of {directory}");
    }

    /// <summary>Returns the form of a full path that can be longer than 260 characters.</summary>
    public static string ToExtendedPath(string fullPath) => fullPath switch
    {
        ['\\', '\\', '?' or '.', '\\', ..] or ['\\', '?', '?', '\\', ..] => $@"\\?\{fullPath[4..]}",
        ['\\', '\\', .. var share] => $@"\\?\UNC\{share}",
        _ => $@"\\?\{fullPath}",
    };

    private static string Extend(string path) => ToExtendedPath(Path.GetFullPath(path));

    private static IOException CreateException(int error, string action)
    {
        var message = $"{action} failed: {Marshal.GetPInvokeErrorMessage(error)}";
        return error switch
        {
            FileNotFound => new FileNotFoundException(message),
            PathNotFound => new DirectoryNotFoundException(message),
            _ => new IOException(message, ErrorResult | error),
        };
    }

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int MoveFile(string from, string to, uint flags);

    [LibraryImport("kernel32", EntryPoint = "CreateFileW", StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle CreateFile(
        string path, uint access, FileShare share, nint security, FileMode mode, uint flags, nint template);

    [LibraryImport("kernel32")]
    private static partial int FlushFileBuffers(SafeFileHandle file);

    [LibraryImport("kernel32", EntryPoint = "CreateHardLinkW", StringMarshalling = StringMarshalling.Utf16)]
    private static partial int CreateHardLink(string added, string existing, nint security);

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int GetDiskFreeSpace(string directory, out ulong availableBytes, out ulong totalBytes, nint freeBytes);
}
