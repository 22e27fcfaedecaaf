using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Locks;

/// <summary>
/// A Windows job object that keeps the command of <c>aq lock</c> from outliving the lock. Windows kills all processes in the job when its
/// last handle closes, so the handle stays open until this process exits. This process joins the job before it starts the command, so that
/// every descendant is in the job from the beginning.
/// </summary>
internal sealed partial class WindowsJob
{
    private const int ProcessIdList = 3;
    private const int ExtendedLimits = 9;
    private const uint MayBreakAway = 0x800;
    private const uint KillOnClose = 0x2000;
    private const int ListedProcesses = 256;

    // A process that is blocked on faulty hardware may never exit.
    private static readonly TimeSpan s_killTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly nint _handle = CreateJobObject(0, 0);

    /// <exception cref="CommandFailedException">The job could not be created or joined.</exception>
    public WindowsJob()
    {
        var limits = new Limits { Flags = KillOnClose | MayBreakAway };

        // The native size of JOBOBJECT_EXTENDED_LIMIT_INFORMATION.
        var size = Environment.Is64BitProcess ? 144 : 112;
        using var self = Process.GetCurrentProcess();
        if (_handle == 0 || SetInformation(_handle, ExtendedLimits, limits, size) == 0 || Assign(_handle, self.Handle) == 0)
        {
            throw new CommandFailedException(
                $"did not run the command, because it could outlive the lock: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    /// <summary>Kills all other processes in the job, and waits briefly for them to exit.</summary>
    public async Task KillOthersAsync()
    {
        var start = Stopwatch.GetTimestamp();
        while (ListOthers() is [_, ..] others && Stopwatch.GetElapsedTime(start) < s_killTimeout)
        {
            foreach (var id in others) Kill(id);
            await Task.Delay(s_pollInterval);
        }
    }

    private void Kill(int id)
    {
        try
        {
            // The process ID may have been reused, so check that the process is in the job. The open handle prevents reuse after the check.
            using var process = Process.GetProcessById(id);
            if (IsInJob(process.Handle, _handle, out var isMember) != 0 && isMember != 0) process.Kill();
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or Win32Exception)
        {
            // It has exited.
        }
    }

    /// <summary>Lists other processes of the job, up to a limit. In the buffer, two 32-bit counts precede the ids.</summary>
    private int[] ListOthers()
    {
        var list = new nint[ListedProcesses];
        _ = QueryInformation(_handle, ProcessIdList, list, list.Length * nint.Size, 0);
        return [.. list.Skip(sizeof(long) / nint.Size).Select(id => (int)id).Where(id => id != 0 && id != Environment.ProcessId)];
    }

    [LibraryImport("kernel32", EntryPoint = "CreateJobObjectW", SetLastError = true)]
    private static partial nint CreateJobObject(nint security, nint name);

    [LibraryImport("kernel32", EntryPoint = "SetInformationJobObject", SetLastError = true)]
    private static partial int SetInformation(nint job, int kind, in Limits limits, int sizeBytes);

    [LibraryImport("kernel32", EntryPoint = "QueryInformationJobObject")]
    private static partial int QueryInformation(nint job, int kind, Span<nint> list, int sizeBytes, nint returnedBytes);

    [LibraryImport("kernel32", EntryPoint = "AssignProcessToJobObject", SetLastError = true)]
    private static partial int Assign(nint job, nint process);

    [LibraryImport("kernel32", EntryPoint = "IsProcessInJob")]
    private static partial int IsInJob(nint process, nint job, out int isMember);

    /// <summary>JOBOBJECT_EXTENDED_LIMIT_INFORMATION, of which only the flags are used.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 144)]
    private struct Limits
    {
        [FieldOffset(16)]
        public uint Flags;
    }
}
