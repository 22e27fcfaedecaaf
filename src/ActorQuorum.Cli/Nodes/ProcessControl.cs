using System.Runtime.InteropServices;

namespace ActorQuorum.Cli.Nodes;

/// <summary>Sets, with <c>prctl</c>, what Linux does when the parent of this process or of one of its descendants exits.</summary>
internal static partial class ProcessControl
{
    private const int SetParentDeathSignal = 1;
    private const int SetChildSubreaper = 36;
    private const nuint Kill = 9;

    /// <summary>
    /// Asks Linux to kill this process when its parent dies. Closing standard input also stops the process, but not if it is hung.
    /// </summary>
    public static void KillOnParentExit()
    {
        // Linux sends the signal when the *thread* that started this process ends, so ChildNode keeps one thread per process.
        if (OperatingSystem.IsLinux())
            _ = Set(SetParentDeathSignal, Kill, 0, 0, 0);
    }

    /// <summary>Makes this process the parent of each descendant whose own parent exits, so that none can leave the tree.</summary>
    public static void AdoptOrphans() => _ = Set(SetChildSubreaper, 1, 0, 0, 0);

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int Set(int option, nuint argument2, nuint argument3, nuint argument4, nuint argument5);
}
