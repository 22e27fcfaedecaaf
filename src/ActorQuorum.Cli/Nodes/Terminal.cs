using System.Runtime.InteropServices;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Nodes;

/// <summary>Terminal functions that .NET does not offer.</summary>
internal static partial class Terminal
{
    /// <summary>
    /// Whether this process is a background job (<c>&amp;</c>). A background job that reads from the terminal is suspended (SIGTTIN).
    /// </summary>
    public static bool IsBackgroundJob()
    {
        if (OperatingSystem.IsWindows() || Console.IsInputRedirected)
            return false;
        var foreground = ForegroundGroup(0);
        return foreground >= 0 && foreground != OwnGroup();
    }

    /// <summary>Whether this process is in the terminal's foreground process group, where Ctrl-C also reaches its children.</summary>
    public static bool IsForeground()
    {
        if (OperatingSystem.IsWindows()) return true;
        try
        {
            using var terminal = File.OpenHandle("/dev/tty");
            return ForegroundGroup((int)terminal.DangerousGetHandle()) == OwnGroup();
        }
        catch (Exception e) when (e.IsIOError)
        {
            return false; // There is no terminal.
        }
    }

    [LibraryImport("libc", EntryPoint = "tcgetpgrp")]
    private static partial int ForegroundGroup(int descriptor);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int OwnGroup();
}
