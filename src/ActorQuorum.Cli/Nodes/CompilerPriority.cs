using System.Globalization;
using System.Runtime.InteropServices;

namespace ActorQuorum.Cli.Nodes;

/// <summary>Lowers the priority of the tiered JIT compiler's background thread on Linux, so that requests run first.</summary>
/// <remarks>
/// Under its first load, a node recompiles thousands of methods twice, which takes several seconds of CPU time. At a lower priority, the
/// compiler mostly runs while the node waits for its disk and its peers. This is done only in precompiled (ReadyToRun) builds, because
/// unoptimized code is too slow to run for longer.
/// </remarks>
internal static partial class CompilerPriority
{
    /// <summary>The compiler still gets a tenth of a busy core, so it always finishes.</summary>
    public const int Niceness = 10;

    /// <summary>The build sets this switch if it precompiles the code.</summary>
    private const string Switch = "ActorQuorum.IsPrecompiled";

    // Linux keeps only the first 15 characters of a thread's name.
    private const string ThreadName = ".NET Tiered Com";

    /// <summary>The compiler thread is looked for only after a period in which more methods than this were compiled.</summary>
    private const int BurstMethods = 20;

    /// <summary>The check is periodic, because the runtime ends an idle compiler thread and later starts a new one.</summary>
    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(500);

    public static IDisposable? Start()
    {
        if (!OperatingSystem.IsLinux() || !AppContext.TryGetSwitch(Switch, out var isPrecompiled) || !isPrecompiled) return null;
        var seen = 0L;
        return new Timer(
            _ =>
            {
                var compiled = System.Runtime.JitInfo.GetCompiledMethodCount();
                if (compiled - Interlocked.Exchange(ref seen, compiled) > BurstMethods) Lower(ThreadName);
            },
            null, TimeSpan.Zero, s_period);
    }

    /// <summary>Lowers the priority of the threads with the given name. Failures are ignored.</summary>
    public static void Lower(string threadName)
    {
        try
        {
            var niceness = GetPriority(0, Environment.ProcessId) + Niceness;
            foreach (var thread in Directory.EnumerateDirectories("/proc/self/task"))
                if (HasName(thread, threadName))
                    _ = SetPriority(0, int.Parse(Path.GetFileName(thread), CultureInfo.InvariantCulture), niceness);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OutOfMemoryException)
        {
            // There is no /proc, or the process is short of descriptors or memory.
        }
    }

    private static bool HasName(string thread, string name)
    {
        try
        {
            return File.ReadAllText($"{thread}/comm").TrimEnd('\n') == name;
        }
        catch (IOException)
        {
            // The thread has ended.
            return false;
        }
    }

    [LibraryImport("libc", EntryPoint = "getpriority")]
    private static partial int GetPriority(int kind, int id);

    [LibraryImport("libc", EntryPoint = "setpriority")]
    private static partial int SetPriority(int kind, int id, int niceness);
}
