using System.Runtime.InteropServices;

namespace ActorQuorum.Platform.LocalFiles;

/// <summary>Measures the space that this process may still use on a file system.</summary>
/// <remarks>
/// On Linux it calls <c>statvfs</c> itself, because <see cref="DriveInfo"/> can be wrong there. <see cref="DriveInfo"/> multiplies the free
/// blocks by <c>f_bsize</c>, which on Linux is the preferred transfer size, whereas the block size is <c>f_frsize</c>. The two differ in
/// Docker Desktop's shared folders.
/// </remarks>
internal static partial class FreeSpace
{
    private const int Interrupted = 4;

    public static (long FreeBytes, long SizeBytes) MeasureDisk(string directory)
    {
        if (OperatingSystem.IsWindows()) return WindowsFiles.MeasureDisk(directory);
        var path = Path.GetFullPath(directory);
        if (OperatingSystem.IsLinux() && Environment.Is64BitProcess && TryGetStatus(path, out var status))
            return (status.AvailableBytes, status.SizeBytes);

        // Other systems use DriveInfo. Linux also uses it after statvfs has failed, because DriveInfo then throws the usual .NET exception
        // for the error.
        var drive = new DriveInfo(path);
        return (drive.AvailableFreeSpace, drive.TotalSize);
    }

    private static bool TryGetStatus(string path, out Status status)
    {
        while (GetStatus(path, out status) != 0)
            if (Marshal.GetLastPInvokeError() != Interrupted)
                return false;
        return true;
    }

    [LibraryImport("libc", EntryPoint = "statvfs", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int GetStatus(string path, out Status status);

    /// <summary>The start of <c>struct statvfs</c>, which is the same in glibc and musl on all 64-bit processors.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 256)]
    internal struct Status
    {
        public ulong TransferBytes;
        public ulong BlockBytes;
        public ulong Blocks;
        public ulong FreeBlocks;
        public ulong AvailableBlocks;

        /// <summary>Some network file systems report more space than a <see cref="long"/> holds.</summary>
        public readonly long AvailableBytes => long.CreateSaturating((UInt128)AvailableBlocks * BlockBytes);

        /// <summary>The size without the free blocks that only root may use.</summary>
        public readonly long SizeBytes => long.CreateSaturating(((Int128)Blocks - FreeBlocks + AvailableBlocks) * BlockBytes);
    }
}
