using System.ComponentModel;
using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Platform.ChildProcesses;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Locks;

/// <summary>
/// Runs the command of <c>aq lock</c>, forwards signals to it, and terminates it if the lock is about to be lost. On Linux, a separate
/// <see cref="Supervisor"/> process enforces this. Elsewhere this process does, with a <see cref="WindowsJob"/> on Windows.
/// </summary>
internal static class GuardedProcess
{
    // SIGCONT on Linux.
    private const int SigCont = 18;

    /// <returns>The exit code of the command.</returns>
    /// <exception cref="CommandFailedException">The command could not be started, or the lock was lost.</exception>
    public static async Task<int> RunAsync(string[] command, LeaseSession session, Dictionary<string, string> environment)
    {
        // A lease is "at risk" when it was not renewed in time and is about to expire. Forget any such episode from the wait for the lock.
        session.Lease.ResetRisk();
        using var signals = new SignalForwarder(Terminal.IsForeground());
        var exitCode = ProcessEntry.IsSupported
            ? await RunSupervisedAsync(command, session.Lease, Start)
            : await RunDirectlyAsync(command, session.Lease, Start);
        return session.Lease.WasAtRisk ? throw session.CreateLostException() : exitCode;

        Process Start(ProcessStartInfo start)
        {
            foreach (var (name, value) in environment) start.Environment[name] = value;
            return signals.Start(start);
        }
    }

    private static async Task<int> RunSupervisedAsync(string[] command, RenewedLease lease, Func<ProcessStartInfo, Process> start)
    {
        // A shell can leave this process with children of its own, such as a "tee" for its output. In that case orphans are not adopted,
        // because this process could not tell the command's descendants from those children, and would kill both.
        var adoptsOrphans = !Descendants.Exist;
        if (adoptsOrphans) Descendants.AdoptOrphans();
        using var deadlines = new DeadlineWriter(lease);
        using var supervisor = start(ThisProgram.StartInfo([Supervisor.Argument, deadlines.ReaderHandle, .. command]));
        deadlines.CloseReader();

        // Resume the supervisor if it was suspended, so that it can kill the command.
        await using var wakeOnLoss = lease.Lost.Register(() => SignalForwarder.Send(supervisor, SigCont));
        await supervisor.WaitForExitAsync();

        // If the supervisor itself was killed, the command is now a child of this process.
        if (adoptsOrphans && Supervisor.IsSignalExit(supervisor.ExitCode) && Descendants.Exist)
            await Descendants.KillAsync(Descendants.CreateTree(isWork: _ => true));
        return supervisor.ExitCode;
    }

    private static async Task<int> RunDirectlyAsync(string[] command, RenewedLease lease, Func<ProcessStartInfo, Process> start)
    {
        var job = OperatingSystem.IsWindows() ? new WindowsJob() : null;
        using var process = start(CreateStartInfo(command));
        await using var terminateAtRisk = lease.AtRisk.Register(() => SignalForwarder.Send(process, ProcessEntry.Terminate));
        await using var killOnLoss = lease.Lost.Register(() => process.Kill(entireProcessTree: true));
        await process.WaitForExitAsync();

        // The command's remaining processes must end before the lock is released.
        if (job is not null) await job.KillOthersAsync();
        return process.ExitCode;
    }

    private static ProcessStartInfo CreateStartInfo(string[] command)
    {
        try
        {
            return WindowsCommand.CreateStartInfo(command[0], command[1..]);
        }
        catch (Win32Exception e)
        {
            throw CommandFailedException.Usage($"cannot run {command[0]}: {e.Message}.", e);
        }
    }
}
