using System.ComponentModel;
using System.Diagnostics;
using ActorQuorum.Platform.ChildProcesses;
using ActorQuorum.Platform.Threads;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.RoleScripting;

/// <summary>
/// Runs an operator's script (a role script or the backup command) as a child process, without a shell. It passes the node's details in
/// environment variables, logs the output, and kills the script with its descendants on timeout or cancellation.
/// </summary>
internal sealed class ScriptRunner(string node, string cluster, TimeSpan timeout, TimeProvider time, ILogger logger)
{
    private const int MaxOutputPauses = 10;
    private const int BufferBytes = 16 << 10;

    // ETXTBSY on Unix.
    private const int FileBusy = 26;
    private const int StartAttempts = 20;

    private static readonly TimeSpan s_busyPause = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan s_outputPause = TimeSpan.FromMilliseconds(20);

    /// <summary>How long to wait for a killed process to exit. A process that is blocked on faulty hardware may never exit.</summary>
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(2);

    private ScriptProcesses? _leaderProcesses;

    /// <summary>Runs a script. Calls must not overlap.</summary>
    /// <param name="script">The script.</param>
    /// <param name="role">The role that the script sees.</param>
    /// <param name="leadership">Stops the script and its descendants.</param>
    public Task RunAsync(RoleScript script, ScriptRole role, CancellationToken leadership = default)
    {
        var input = new ScriptInput(role.Fence.ToString(), "the leadership ended") { IsLeader = role.IsLeader };
        input.EnvironmentVariables["ACTORQUORUM_ROLE"] = role.IsLeader ? "leader" : "follower";
        input.EnvironmentVariables["ACTORQUORUM_LEADER"] = role.Leader;
        foreach (var (name, value) in role.Fence.EnvironmentVariables) input.EnvironmentVariables[name] = value;
        return RunAsync(script, input, leadership);
    }

    /// <summary>Runs a script with a file as its argument. Returns true if it has exited with code 0.</summary>
    public Task<bool> RunAsync(RoleScript script, string file, Dictionary<string, string?> variables, CancellationToken stopping) =>
        RunAsync(script, new ScriptInput(file, "the node stopped") { Arguments = [file], EnvironmentVariables = variables }, stopping);

    private async Task<bool> RunAsync(RoleScript script, ScriptInput input, CancellationToken interrupt)
    {
        var (startedAt, processes) = (time.GetTimestamp(), new ScriptProcesses());
        using var process = await TryStartAsync(script, input, processes).ConfigureAwait(false);
        if (process is null) return false;
        if (input.IsLeader) _leaderProcesses = processes;
        logger.LogInformation("{Node} is running {Script} {Path} ({Fence})", node, script.Name, script.Path, input.Occasion);
        using var outputEnd = new CancellationTokenSource();
        var output = Task.WhenAll(
            ReadAsync(process.StandardOutput.BaseStream, script.Name, LogLevel.Information, outputEnd.Token),
            ReadAsync(process.StandardError.BaseStream, script.Name, LogLevel.Warning, outputEnd.Token));
        var hasExited = await WaitOrKillAsync(process, script, processes, input.StopCause, interrupt).ConfigureAwait(false);

        // A child process can keep the pipes open, so the wait for the last output is limited. It consists of several pauses, because a
        // single one could pass while this process is stalled, before the readers have had a turn.
        for (var i = 0; i < MaxOutputPauses && !output.IsCompleted; i++)
            await Task.WhenAny(output, Task.Delay(s_outputPause, CancellationToken.None)).ConfigureAwait(false);
        await outputEnd.CancelAsync().ConfigureAwait(false);
        await output.ConfigureAwait(false);
        if (hasExited) LogExit(script, process.ExitCode, time.GetElapsedTime(startedAt));
        return hasExited && process.ExitCode == 0;
    }

    /// <summary>Terminates the background processes of the last on-leader script.</summary>
    public async Task TerminateLeaderProcessesAsync()
    {
        if (Interlocked.Exchange(ref _leaderProcesses, null) is not { } processes || !ProcessEntry.IsSupported) return;
        if (await processes.TerminateBackgroundAsync().ConfigureAwait(false) is [_, ..] survivors)
            logger.LogError("{Node} on-leader left processes that could not be killed: {Ids}", node, string.Join(", ", survivors));
    }

    private async Task<Process?> TryStartAsync(RoleScript script, ScriptInput input, ScriptProcesses processes)
    {
        try
        {
            var info = StartInfo(script, input);
            info.Environment[ScriptProcesses.EnvironmentVariable] = processes.Id;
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

    private ProcessStartInfo StartInfo(RoleScript script, ScriptInput input)
    {
        var start = WindowsCommand.CreateStartInfo(script.Path, input.Arguments);
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        start.Environment["ACTORQUORUM_CLUSTER"] = cluster;
        start.Environment["ACTORQUORUM_NODE"] = node;
        foreach (var (name, value) in input.EnvironmentVariables) start.Environment[name] = value;
        return start;
    }

    private async Task<bool> WaitOrKillAsync(
        Process process, RoleScript script, ScriptProcesses processes, string stopCause, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        using var interrupt = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        await process.WaitForExitAsync(interrupt.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (process.HasExited) return true;

        var hasTimedOut = deadline.IsCancellationRequested;
        var cause = hasTimedOut ? $"did not exit within {timeout}" : $"was still running when {stopCause}";
        if (await KillAsync(process, processes, hasTimedOut).ConfigureAwait(false) is { } reason)
            logger.LogError("{Node} {Script} {Cause} and could not be killed: {Reason}", node, script.Name, cause, reason);
        else
            logger.Log(
                hasTimedOut ? LogLevel.Error : LogLevel.Warning,
                "{Node} {Script} {Cause}, so it was killed with its child processes", node, script.Name, cause);
        return false;
    }

    /// <summary>Kills a script and its descendants.</summary>
    /// <returns>The reason why the script could not be killed, or null.</returns>
    private static async Task<string?> KillAsync(Process process, ScriptProcesses processes, bool hasTimedOut)
    {
        try
        {
            if (!ProcessEntry.IsSupported)
                process.Kill(entireProcessTree: true);
            else if (await (hasTimedOut ? processes.KillAsync(process) : processes.TerminateAsync(process)).ConfigureAwait(false)
                is [_, ..] survivors)
                return $"these processes are still running: {string.Join(", ", survivors)}";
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

/// <summary>The input for one run of a script.</summary>
/// <param name="Occasion">Identifies the run in log messages.</param>
/// <param name="StopCause">Describes, for the log, what a cancellation of the run means.</param>
internal sealed record ScriptInput(string Occasion, string StopCause)
{
    public IReadOnlyList<string> Arguments { get; init; } = [];

    public Dictionary<string, string?> EnvironmentVariables { get; init; } = [];

    /// <summary>Whether this is an on-leader script, whose background processes are terminated when the leadership ends.</summary>
    public bool IsLeader { get; init; }
}
