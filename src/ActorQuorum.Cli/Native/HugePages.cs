using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace ActorQuorum.Cli.Native;

/// <summary>
/// Asks Linux to map the code and type tables of the Native AOT build of <c>aq</c> with transparent huge pages. A request touches scattered
/// parts of about 50 MB, so a node with few clients otherwise spends much of its time on TLB misses. The heap keeps its small pages, so
/// that it can shrink.
/// </summary>
internal static partial class HugePages
{
    /// <summary>MADV_COLLAPSE, available since Linux 6.1. If it fails, only performance suffers.</summary>
    private const int Collapse = 25;

    /// <summary>Makes the request on a background thread, because the kernel may have to read from the disk.</summary>
    public static void Request()
    {
        if (!OperatingSystem.IsLinux() || RuntimeFeature.IsDynamicCodeSupported || Environment.ProcessPath is not { } program) return;
        new Thread(() => CollapseRanges(program)) { IsBackground = true, Name = "huge pages" }.Start();
    }

    /// <summary>
    /// Finds the program's code, and the anonymous mapping right after its file, into which the runtime unpacks the type tables.
    /// </summary>
    /// <param name="policy">The system's setting. The kernel ignores it for this request, so this method obeys it.</param>
    /// <param name="maps">The lines of <c>/proc/self/maps</c>.</param>
    /// <param name="program">The path of this program.</param>
    public static IEnumerable<(nuint Start, nuint End)> FindRanges(string policy, IEnumerable<string> maps, string program)
    {
        if (policy.Contains("[never]")) yield break;
        nuint programEnd = 0;
        foreach (var line in maps)
        {
            var fields = line.Split(' ', 6, StringSplitOptions.RemoveEmptyEntries);
            if (fields is not [var range, var access, ..] || range.Split('-') is not [var first, var last]) continue;
            if (!TryParse(first, out var start) || !TryParse(last, out var end)) continue;

            var path = fields.ElementAtOrDefault(5);
            var isCode = path == program && access == "r-xp";
            var isTables = path is null && access == "rw-p" && start == programEnd;
            if (isCode || isTables) yield return (start, end);
            if (path == program) programEnd = end;
        }
    }

    private static bool TryParse(string text, out nuint address) =>
        nuint.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out address);

    private static void CollapseRanges(string program)
    {
        try
        {
            var policy = File.ReadAllText("/sys/kernel/mm/transparent_hugepage/enabled");
            foreach (var (start, end) in FindRanges(policy, File.ReadAllLines("/proc/self/maps"), program))
                _ = Advise(start, end - start, Collapse);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OutOfMemoryException)
        {
            // The system has no huge pages or no /proc, or the process is short of descriptors or memory.
        }
    }

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nuint start, nuint sizeBytes, int advice);
}
