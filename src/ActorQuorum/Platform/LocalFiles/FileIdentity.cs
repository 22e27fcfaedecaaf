using System.Runtime.InteropServices;
using ActorQuorum.Platform.Files;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Platform.LocalFiles;

/// <summary>
/// Detects whether a path still refers to an open file, so that a node notices when its files are deleted or replaced. On Linux it compares
/// the device and the inode with one <c>statx</c> call, and elsewhere the creation time. An error that does not prove a change is ignored.
/// </summary>
internal sealed partial class FileIdentity(SafeFileHandle handle, string path)
{
    // AT_FDCWD and AT_EMPTY_PATH.
    private const int CurrentDirectory = -100;
    private const int EmptyPath = 0x1000;

    /// <summary>
    /// STATX_INO and STATX_SIZE. Timestamps are not requested, because the kernel would then have to update the file's timestamp at the
    /// next write.
    /// </summary>
    private const uint InodeAndSize = 0x300;

    private const uint BirthTime = 0x800;
    private const uint Owner = 0x8;

    private static bool s_hasStatx = OperatingSystem.IsLinux();

    private (ulong Device, ulong Inode) _handleIdentity;

    /// <summary>Returns a number for the time at which a file was created, or null if the file system does not record it.</summary>
    public static long? FindCreationTime(string path)
    {
        // On Linux, .NET would report a modification time instead.
        if (!OperatingSystem.IsLinux()) return File.GetCreationTimeUtc(path).Ticks;
        return FindStatus(path, BirthTime) is { } status && (status.Mask & BirthTime) != 0
            ? unchecked(status.BirthSeconds * 1_000_000_000 + status.BirthNanoseconds)
            : null;
    }

    /// <summary>Returns the ID of the user who owns a file, or null if the file is missing or the system is not Linux.</summary>
    public static uint? FindOwner(string path) => FindStatus(path, Owner)?.UserId;

    /// <inheritdoc cref="INamedFile.FindChange"/>
    public string? FindChange(long minLength)
    {
        if (FindStatus(path, InodeAndSize) is not { } pathStatus || (pathStatus.Mask & InodeAndSize) != InodeAndSize)
            return FindChangePortably(minLength);

        // The open file's identity is cached, so it is queried only on the first call or when the path seems to have changed.
        if (_handleIdentity != (pathStatus.Device, pathStatus.Inode))
        {
            if (GetStatus(handle, "", EmptyPath, InodeAndSize, out var handleStatus) != 0) return FindChangePortably(minLength);
            _handleIdentity = (handleStatus.Device, handleStatus.Inode);
        }

        return _handleIdentity != (pathStatus.Device, pathStatus.Inode) ? FileChange.Replaced : pathStatus.Size < minLength
            ? FileChange.Truncated
            : null;
    }

    /// <inheritdoc cref="INamedFile.FindChange"/>
    public string? FindChangePortably(long minLength)
    {
        try
        {
            // Unlike File.Exists, this call distinguishes a missing file from a failure.
            _ = File.GetAttributes(path);
            return File.GetCreationTimeUtc(path) != File.GetCreationTimeUtc(handle) ? FileChange.Replaced
                : RandomAccess.GetLength(handle) < minLength ? FileChange.Truncated
                : null;
        }
        catch (Exception e) when (e.IsIOError)
        {
            return e is FileNotFoundException or DirectoryNotFoundException ? FileChange.Missing : null;
        }
    }

    /// <summary>Calls <c>statx</c>. Returns null if the call fails, or if the system does not have it.</summary>
    private static Status? FindStatus(string path, uint mask)
    {
        try
        {
            return s_hasStatx && GetStatus(CurrentDirectory, path, 0, mask, out var status) == 0 ? status : null;
        }
        catch (EntryPointNotFoundException)
        {
            s_hasStatx = false;
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int GetStatus(int directory, string path, int flags, uint mask, out Status status);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int GetStatus(SafeFileHandle file, string path, int flags, uint mask, out Status status);

    /// <summary>Linux's <c>struct statx</c>, which is the same on all processors.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct Status
    {
        [FieldOffset(0)]
        public uint Mask;

        [FieldOffset(20)]
        public uint UserId;

        [FieldOffset(32)]
        public ulong Inode;

        [FieldOffset(40)]
        public long Size;

        [FieldOffset(80)]
        public long BirthSeconds;

        [FieldOffset(88)]
        public uint BirthNanoseconds;

        [FieldOffset(136)]
        public ulong Device;
    }
}
