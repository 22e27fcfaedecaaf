using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Platform.ChildProcesses;

namespace ActorQuorum.Cli.Locks;

/// <summary>
/// A helper process between <c>aq lock</c> and its command on Linux, which stops the command and its descendants before the lock is lost.
/// It enforces the lease's deadlines by itself, so this also works if <c>aq lock</c> is killed or paused.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Start the command, and wait until it exits or the lease is at risk of expiring.</item>
/// <item>If the command exited normally, give its background processes a moment to finish. Daemons are left running.</item>
/// <item>Send SIGTERM to the remaining processes.</item>
/// <item>Kill them when the lease is lost, or when the grace period after the command's exit is over.</item>
/// </list>
/// </remarks>
internal static partial class Supervisor
{
    /// <summary>The first argument, which makes <c>aq</c> run as the supervisor. It is not part of the public command line.</summary>
    public const string Argument = "--internal-lock-supervisor";

    // Lets a process that the command left behind finish its output, or become a daemon.
    private static readonly TimeSpan s_settleTime = TimeSpan.FromSeconds(1);

    // The time between SIGTERM and SIGKILL after the command or aq has exited.
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(5);

    /// <summary>Whether an exit code stands for a signal, by the convention of shells and .NET.</summary>
    public static bool IsSignalExit(int exitCode) => exitCode is > 128 and <= 128 + 64;

    /// <returns>The exit code of the command.</returns>
    public static async Task<int> RunAsync(string pipe, string[] command)
    {
        var lease = new DeadlineReader(pipe, s_grace);
        Descendants.AdoptOrphans();
        using var signals = new SignalForwarder(isForeground: false);
        try
        {
            if (lease.IsAtRisk) throw new CommandFailedException($"did not run {command[0]}: the lock was not renewed");
            using var process = signals.Start(new(command[0], command[1..]));
            return await SuperviseAsync(process, lease, signals);
        }
        catch (CommandFailedException e)
        {
            ErrorLine.Write(e.Message);
            return e.ExitCode;
        }
    }

    private static async Task<int> SuperviseAsync(Process command, DeadlineReader lease, SignalForwarder signals)
    {
        // The command stays in aq's process group, so it keeps the terminal. This process leaves, so that Ctrl-Z does not pause it.
        var self = ProcessEntry.Current;
        _ = CreateSession();

        var exited = command.WaitForExitAsync();
        var mustTerminate = !await WaitAsync(lease.GetTimeUntilAtRisk);

        // A command that ends by itself may have started a daemon on purpose, so daemons are then spared. There is nothing to stop if the
        // command has exited and left no descendants, or if it exited normally and the rest end within the settle time.
        var hasExitedNormally = !mustTerminate && !signals.HasSignal && !IsSignalExit(command.ExitCode);
        var tree = Descendants.CreateTree(isWork: process => !hasExitedNormally || !process.IsDaemon(self), command);
        if (!mustTerminate && (!Descendants.Exist || (hasExitedNormally && await tree.WaitAsync(s_settleTime, () => lease.IsAtRisk))))
            return command.ExitCode;

        if (hasExitedNormally) ErrorLine.Write("stopping the command's background processes; start them with setsid or nohup to keep them");

        // Skip the graceful SIGTERM if the lease is already lost, because another holder may be running. Then kill whatever remains when
        // the lease is lost or the grace period ends.
        if (!lease.IsLost) tree.Signal(ProcessEntry.Terminate);
        if (!await WaitAsync(lease.GetTimeUntilLost) || !await tree.WaitAsync(s_grace, () => lease.IsLost))
            await Descendants.KillAsync(tree);
        return command.HasExited ? command.ExitCode : ExitCode.Failed;

        // Returns whether the command exited before the deadline.
        async Task<bool> WaitAsync(Func<TimeSpan> getRemaining)
        {
            while (!exited.IsCompleted)
            {
                var remaining = getRemaining();
                if (remaining <= TimeSpan.Zero) return false;
                using var timeout = new CancellationTokenSource(remaining);
                await Task.WhenAny(exited, lease.Changed.WaitAsync(timeout.Token));
                Descendants.Reap(command);
            }

            return true;
        }
    }

    [LibraryImport("libc", EntryPoint = "setsid")]
    private static partial int CreateSession();
}
