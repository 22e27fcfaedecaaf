using System.Runtime.InteropServices;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Asks Linux to kill this process when its parent dies. Closing standard input also stops the process, but not if it is hung.
/// </summary>
internal static partial class ParentDeath
{
    private const int SetParentDeathSignal = 1;
    private const nuint Kill = 9;

    // Linux sends the signal when the *thread* that started this process ends, so ChildNode keeps one thread per process.
    public static void KillOnParentExit()
    {
        if (OperatingSystem.IsLinux())
            _ = ProcessControl(SetParentDeathSignal, Kill, 0, 0, 0);
    }

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int ProcessControl(int option, nuint argument2, nuint argument3, nuint argument4, nuint argument5);
}
