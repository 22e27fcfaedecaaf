using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Platform.ChildProcesses;

namespace ActorQuorum.Cli.Locks;

/// <summary>
/// Tracks and kills the descendants of this process on Linux, so that no process started under <c>aq lock</c> outlives the lock. This
/// process must be a child subreaper (<see cref="AdoptOrphans"/>), so that the kernel reparents orphaned descendants to it.
/// </summary>
internal static partial class Descendants
{
    private const int AnyChild = 0;
    private const int NoHang = 1;
    private const int Exited = 4;
    private const int KeepZombie = 0x1000000;
    private const int SetChildSubreaper = 36;

    // Limits one call, because a command can create orphans as fast as they are reaped.
    private const int MaxReaped = 10_000;

    /// <summary>Whether this process has any children, running or exited.</summary>
    public static bool Exist => FindZombie() >= 0;

    /// <summary>Makes this process the parent of each descendant whose own parent exits, so that none can leave the tree.</summary>
    public static void AdoptOrphans() => _ = SetProcessOption(SetChildSubreaper, 1, 0, 0, 0);

    /// <summary>Reaps adopted children that have exited (zombies).</summary>
    /// <param name="command">A child that must not be reaped here because .NET reads its exit code, or null.</param>
    public static void Reap(Process? command)
    {
        var kept = command is { HasExited: false } ? command.Id : 0;
        for (var i = 0; i < MaxReaped; i++)
        {
            var zombie = FindZombie();
            if (zombie <= 0 || zombie == kept) return;
            _ = WaitForChild(zombie, 0, NoHang);
        }
    }

    /// <summary>Creates the tree of all descendants.</summary>
    /// <remarks>
    /// A descendant may fork and exit while the tree is being scanned. Its zombie stays visible until the next scan reaps it, so the tree
    /// does not look empty while the new child is running.
    /// </remarks>
    /// <param name="isWork">Selects the processes that must end with the lock.</param>
    /// <param name="command">The child whose exit code .NET reads, so that it is not reaped here, or null.</param>
    public static ProcessTree CreateTree(Func<ProcessEntry, bool> isWork, Process? command = null) =>
        new(process => process.Parent == Environment.ProcessId, isWork) { BeforeScan = () => Reap(command) };

    public static async Task KillAsync(ProcessTree tree)
    {
        if (await tree.KillAsync() is [_, ..] left)
            ErrorLine.Write($"cannot kill these processes of the command: {string.Join(", ", left)}. They keep running without the lock.");
    }

    /// <returns>The id of a child that has exited; 0 if all children are running; -1 if there are no children.</returns>
    private static int FindZombie()
    {
        // A siginfo_t has 128 bytes. Its process id follows three integers, at the alignment of a pointer.
        Span<int> info = stackalloc int[32];
        info.Clear();
        return WaitForState(AnyChild, 0, info, Exited | NoHang | KeepZombie) == 0 ? info[Environment.Is64BitProcess ? 4 : 3] : -1;
    }

    [LibraryImport("libc", EntryPoint = "waitid")]
    private static partial int WaitForState(int idType, int id, Span<int> info, int options);

    [LibraryImport("libc", EntryPoint = "waitpid")]
    private static partial int WaitForChild(int id, nint status, int options);

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int SetProcessOption(int option, nuint argument2, nuint argument3, nuint argument4, nuint argument5);
}
