using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorQuorum.Cli.Nodes;

namespace ActorQuorum.Cli.Locks;

/// <summary>Runs a command under a lock. Forwards signals to the command, and terminates it if the lock is about to be lost.</summary>
internal static partial class GuardedProcess
{
    private const int HangUp = 1;
    private const int Interrupt = 2;
    private const int Quit = 3;
    private const int Terminate = 15;

    // The exit code that shells use for "command not found".
    private const int CannotStart = 127;

    /// <returns>The exit code of the command.</returns>
    /// <exception cref="CommandFailedException">The command could not be started, or the lock was lost.</exception>
    public static async Task<int> RunAsync(string[] command, LeaseSession session, Dictionary<string, string> environment)
    {
        var start = new ProcessStartInfo(command[0], command[1..]);
        foreach (var (name, value) in environment) start.Environment[name] = value;
        using var process = new Process { StartInfo = start };

        // Register the handlers first, so that no signal is lost while the process starts.
        var started = new TaskCompletionSource<Process>();

        // The terminal sends Ctrl-C to all foreground processes, so forwarding it would deliver it twice.
        var isForeground = Terminal.IsForeground();
        using var interrupt = Forward(PosixSignal.SIGINT, isForeground ? null : Interrupt, started.Task);
        using var quit = Forward(PosixSignal.SIGQUIT, isForeground ? null : Quit, started.Task);
        using var hangUp = Forward(PosixSignal.SIGHUP, HangUp, started.Task);
        using var terminate = Forward(PosixSignal.SIGTERM, Terminate, started.Task);
        try
        {
            process.Start();
        }
        catch (Win32Exception e)
        {
            throw new CommandFailedException(CannotStart, $"cannot run {command[0]}: {e.Message}", e);
        }

        started.SetResult(process);
        await using var terminateAtRisk = session.Lease.AtRisk.Register(() => Send(process, Terminate));
        await using var killOnLoss = session.Lease.Lost.Register(() => process.Kill(entireProcessTree: true));
        await process.WaitForExitAsync();
        return session.Lease.AtRisk.IsCancellationRequested ? throw session.CreateLostException() : process.ExitCode;
    }

    private static PosixSignalRegistration Forward(PosixSignal signal, int? number, Task<Process> started) =>
        PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            if (number is { } signalNumber) _ = SendAsync(started, signalNumber);
        });

    private static async Task SendAsync(Task<Process> started, int signal) => Send(await started, signal);

    private static void Send(Process process, int signal)
    {
        if (process.HasExited) return;
        if (OperatingSystem.IsWindows()) process.Kill(entireProcessTree: true);
        else _ = SendSignal(process.Id, signal);
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int SendSignal(int process, int signal);
}
