using System.Diagnostics;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Clusters;

/// <summary>
/// A child process that runs one node of <c>aq cluster</c>. Its output is relayed to the cluster's merged log, and it exits when the parent
/// process does.
/// </summary>
internal sealed class ChildNode(string name, ClusterFiles files, bool debug)
{
    /// <summary>A hidden option that <c>cluster</c> passes to its child processes, so that they exit when it does.</summary>
    public const string FollowInput = "--follow-stdin";

    private readonly Lock _lock = new();
    private Process? _process;
    private volatile bool _isStopping;

    /// <summary>Completes when the process has exited and all its output has been relayed.</summary>
    public Task Exited { get; private set; } = Task.CompletedTask;

    /// <summary>Starts the process before it returns. A failure to start is reported through <see cref="Exited"/>.</summary>
    public void Start() => Exited = RunAsync();

    /// <summary>Asks the process to stop by closing its standard input.</summary>
    public void RequestStop()
    {
        _isStopping = true;
        try
        {
            lock (_lock) _process?.StandardInput.Close();
        }
        catch (IOException)
        {
            // The process has already exited.
        }
    }

    public void Kill()
    {
        lock (_lock) _process?.Kill();
    }

    private async Task RunAsync()
    {
        try
        {
            using var process = Process.Start(StartInfo())!;
            _process = process;
            await foreach (var line in process.ReadAllLinesAsync()) MergedLog.Relay(name, line.Content);
            await process.WaitForExitAsync();
            lock (_lock) _process = null;
            if (!_isStopping)
                ReportUnexpectedExit(process.ExitCode);
        }
        catch (Exception e)
        {
            throw new CommandFailedException($"cannot run node {name}: {e.Message}", e);
        }
    }

    private ProcessStartInfo StartInfo()
    {
        var start = ThisProgram.StartInfo(["run", "-c", files.GetConfigPath(name), FollowInput, .. debug ? ["-d"] : Array.Empty<string>()]);
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        if (OperatingSystem.IsWindows()) start.StandardOutputEncoding = start.StandardErrorEncoding = RedirectedText.Utf8;

        // Closing standard input also stops the process, but not if it is hung.
        if (OperatingSystem.IsLinux()) start.KillOnParentExit = true;
        return start;
    }

    private void ReportUnexpectedExit(int exitCode) => MergedLog.WriteOwnMessage(
        "WRN", $"{name} has exited ({Describe(exitCode)}). Start it again with: {files.CommandFor("start", name)}");

    // .NET reports a signal as 128 + signal, like a shell.
    private static string Describe(int exitCode) => exitCode switch
    {
        128 + 9 => "killed",
        > 128 and < 160 => $"killed by signal {exitCode - 128}",
        _ => $"exit code {exitCode}",
    };
}
