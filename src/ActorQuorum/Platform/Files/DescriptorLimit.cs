using System.Runtime.InteropServices;

namespace ActorQuorum.Platform.Files;

/// <summary>
/// Reads this process's file descriptor limit and usage on Linux and macOS, for <see cref="FileDescriptorBudget"/>. Windows has no such
/// limit.
/// </summary>
internal static partial class DescriptorLimit
{
    /// <summary>Returns the soft limit, or null if there is none.</summary>
    public static int? Read()
    {
        if (!OperatingSystem.IsLinux() && !OperatingSystem.IsMacOS()) return null;

        // The resource is RLIMIT_NOFILE, whose number differs by system. getrlimit returns the soft limit and then the hard limit, each
        // with 32 or 64 bits, so the buffer is large enough for both layouts.
        var resource = OperatingSystem.IsLinux() ? 7 : 8;
        Span<nuint> limits = stackalloc nuint[4];
        return GetLimit(resource, limits) == 0 && limits[0] < int.MaxValue ? (int)limits[0] : null;
    }

    /// <summary>Counts the open descriptors. Returns <paramref name="limit"/> if no descriptor is left for the counting itself.</summary>
    public static int CountOpen(int limit)
    {
        try
        {
            return Directory.EnumerateFileSystemEntries(OperatingSystem.IsLinux() ? "/proc/self/fd" : "/dev/fd").Count();
        }
        catch (Exception e) when (e is UnauthorizedAccessException or DirectoryNotFoundException)
        {
            return 0;
        }
        catch (IOException)
        {
            return limit;
        }
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, Span<nuint> limits);
}
