using System.ComponentModel;
using System.Diagnostics;
using ActorQuorum.Platform.ChildProcesses;
using ActorQuorum.Platform.Threads;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.RoleScripting;

/// <summary>Runs a script without a shell, enforces its timeout and logs its output.</summary>
internal sealed class ScriptRunner(string node, string cluster, TimeSpan timeout, TimeProvider time, ILogger logger)
{
    private const int BufferBytes = 16 << 10;

    // ETXTBSY on Unix.
    private const int FileBusy = 26;
    private const int StartAttempts = 20;

    private static readonly TimeSpan s_busyPause = TimeSpan.FromMilliseconds(100);

    /// <summary>How long to wait for output after the script exits, because a child process can keep the pipes open.</summary>
    private static readonly TimeSpan OutputTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>How long to wait for a killed process to exit. A process that is blocked on faulty hardware may never exit.</summary>
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(2);

    private ScriptProcesses? _leaderProcesses;

    /// <summary>Runs a script. Calls must not overlap.</summary>
    /// <param name="script">The script.</param>
    /// <param name="role">The role that the script sees.</param>
    /// <param name="leadership">Stops the script and its descendants.</param>
    public async Task RunAsync(RoleScript script, ScriptRole role, CancellationToken leadership = default)
    {
        var (startedAt, processes) = (time.GetTimestamp(), new ScriptProcesses());
        using var process = await TryStartAsync(script, role, processes).ConfigureAwait(false);
        if (process is null) return;
        if (role.IsLeader) _leaderProcesses = processes;
        logger.LogInformation("{Node} is running {Script} {Path} ({Fence})", node, script.Name, script.Path, role.Fence.ToString());
        using var outputEnd = new CancellationTokenSource();
        var output = Task.WhenAll(
            ReadAsync(process.StandardOutput.BaseStream, script.Name, LogLevel.Information, outputEnd.Token),
            ReadAsync(process.StandardError.BaseStream, script.Name, LogLevel.Warning, outputEnd.Token));
        var hasExited = await WaitOrKillAsync(process, script, processes, leadership).ConfigureAwait(false);
        await Task.WhenAny(output, Task.Delay(OutputTimeout, CancellationToken.None)).ConfigureAwait(false);
        await outputEnd.CancelAsync().ConfigureAwait(false);
        await output.ConfigureAwait(false);
        if (hasExited) LogExit(script, process.ExitCode, time.GetElapsedTime(startedAt));
    }

    /// <summary>Ends the background processes of the last on-leader script.</summary>
    public async Task EndLeaderProcessesAsync()
    {
        if (Interlocked.Exchange(ref _leaderProcesses, null) is not { } processes || !ProcessEntry.IsSupported) return;
        if (await processes.TerminateBackgroundAsync().ConfigureAwait(false) is [_, ..] left)
            logger.LogError("{Node} on-leader left processes that could not be killed: {Ids}", node, string.Join(", ", left));
    }

    private async Task<Process?> TryStartAsync(RoleScript script, ScriptRole role, ScriptProcesses processes)
    {
        try
        {
            var info = StartInfo(script, role);
            info.Environment[ScriptProcesses.Variable] = processes.Id;
            var process = await StartAsync(info).ConfigureAwait(false);

            // Without this, the script could read the input of the node's terminal.
            process.StandardInput.Close();
            return process;
        }
        catch (Exception e) when (e is Win32Exception or IOException or InvalidOperationException)
        {
            logger.LogError(
                "{Node} {Script}: {Path} cannot be run: {Reason} {Advice}", node, script.Name, script.Path, e.Message,
                ScriptCheck.ValidateUsable(script.Path) is { } why ? $"It {why}" : "Try running it manually.");
            return null;
        }
    }

    /// <summary>Retries briefly, because Unix refuses to execute a file that another process has open for writing.</summary>
    private static async Task<Process> StartAsync(ProcessStartInfo info)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return Process.Start(info)!;
            }
            catch (Win32Exception busy) when (busy.NativeErrorCode == FileBusy && attempt < StartAttempts)
            {
                await Task.Delay(s_busyPause).ConfigureAwait(false);
            }
        }
    }

    private ProcessStartInfo StartInfo(RoleScript script, ScriptRole role)
    {
        var start = WindowsCommand.CreateStartInfo(script.Path, []);
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        start.Environment["ACTORQUORUM_CLUSTER"] = cluster;
        start.Environment["ACTORQUORUM_NODE"] = node;
        start.Environment["ACTORQUORUM_ROLE"] = role.IsLeader ? "leader" : "follower";
        start.Environment["ACTORQUORUM_LEADER"] = role.Leader;
        foreach (var (name, value) in role.Fence.Variables) start.Environment[name] = value;
        return start;
    }

    private async Task<bool> WaitOrKillAsync(Process process, RoleScript script, ScriptProcesses processes, CancellationToken leadership)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, leadership);
        await process.WaitForExitAsync(stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (process.HasExited) return true;

        var isLate = deadline.IsCancellationRequested;
        var cause = isLate ? $"did not exit within {timeout}" : "was still running when the leadership ended";
        if (await KillAsync(process, processes, isLate).ConfigureAwait(false) is { } reason)
            logger.LogError("{Node} {Script} {Cause} and could not be killed: {Reason}", node, script.Name, cause, reason);
        else
            logger.Log(
                isLate ? LogLevel.Error : LogLevel.Warning,
                "{Node} {Script} {Cause}, so it was killed with its child processes", node, script.Name, cause);
        return false;
    }

    /// <returns>The reason why the script could not be killed, or null.</returns>
    private static async Task<string?> KillAsync(Process process, ScriptProcesses processes, bool isLate)
    {
        try
        {
            if (!ProcessEntry.IsSupported)
                process.Kill(entireProcessTree: true);
            else if (await (isLate ? processes.KillAsync(process) : processes.TerminateAsync(process)).ConfigureAwait(false)
                is [_, ..] left)
                return $"these processes are still running: {string.Join(", ", left)}";
            using var killDeadline = new CancellationTokenSource(KillTimeout);
            await process.WaitForExitAsync(killDeadline.Token).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is Win32Exception or InvalidOperationException or AggregateException or OperationCanceledException)
        {
            return e.Message;
        }
    }

    private void LogExit(RoleScript script, int exitCode, TimeSpan elapsed) => logger.Log(
        exitCode == 0 ? LogLevel.Information : LogLevel.Warning,
        "{Node} {Script} exited with code {ExitCode} after {Milliseconds} ms",
        node, script.Name, exitCode, (long)elapsed.TotalMilliseconds);

    private async Task ReadAsync(Stream stream, string script, LogLevel level, CancellationToken end)
    {
        var lines = new ScriptOutput(line => logger.Log(level, "{Node} {Script}: {Line}", node, script, line), time);
        var buffer = new byte[BufferBytes];
        try
        {
            while (await stream.ReadAsync(buffer, end).ConfigureAwait(false) is > 0 and var count)
            {
                await PollingThread.LeaveAsync();
                lines.Write(buffer.AsSpan(0, count));
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // A process started by the script still has the output open. Ignore what it prints.
        }

        lines.End();
    }
}

/// <summary>
/// The processes of one run of a script, on Linux. They inherit a random value in their environment, which identifies them after their
/// parent has exited.
/// </summary>
internal sealed class ScriptProcesses
{
    public const string Variable = "ACTORQUORUM_SCRIPT_ID";

    // The time between SIGTERM and SIGKILL. It is short, because the next leader starts its script soon.
    private static readonly TimeSpan s_grace = TimeSpan.FromMilliseconds(200);

    public string Id { get; } = Guid.NewGuid().ToString("n");

    /// <summary>Kills a running script and all its descendants.</summary>
    /// <returns>The ids of the processes that could not be killed.</returns>
    public Task<int[]> KillAsync(Process script) => CreateTree(script, sparesDaemons: false).KillAsync();

    /// <summary>Like <see cref="KillAsync"/>, but sends SIGTERM first.</summary>
    public Task<int[]> TerminateAsync(Process script) => TerminateAsync(CreateTree(script, sparesDaemons: false));

    /// <summary>Ends the processes that the script left behind, except for daemons.</summary>
    /// <returns>The ids of the processes that could not be killed.</returns>
    public Task<int[]> TerminateBackgroundAsync() => TerminateAsync(CreateTree(script: null, sparesDaemons: true));

    private static async Task<int[]> TerminateAsync(ProcessTree tree) =>
        tree.Signal(ProcessEntry.Terminate) == 0 || await tree.WaitAsync(s_grace).ConfigureAwait(false)
            ? []
            : await tree.KillAsync().ConfigureAwait(false);

    private ProcessTree CreateTree(Process? script, bool sparesDaemons)
    {
        var self = ProcessEntry.Current;
        return new(
            isRoot: process => (process.Id == script?.Id && !script.HasExited)
                || (process.StartTime >= self.StartTime && process.HasVariable(Variable, Id)),
            isWork: process => !process.IsZombie && !(sparesDaemons && process.IsDaemon(self)));
    }
}
