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

    private readonly TaskCompletionSource _exited = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private Process? _process;
    private bool _isStopping;
    private bool _isKilled;

    /// <summary>Completes when the process has exited and all its output has been relayed.</summary>
    public Task Exited => _exited.Task;

    /// <summary>
    /// Starts the process from a dedicated thread. The thread must outlive the process, because Linux sends the parent-death signal
    /// when the creating thread exits.
    /// </summary>
    public void Start() => new Thread(RunToEnd) { IsBackground = true, Name = name }.Start();

    /// <summary>Asks the process to stop by closing its standard input.</summary>
    public void RequestStop()
    {
        lock (_lock)
        {
            _isStopping = true;
            CloseInput();
        }
    }

    public void Kill()
    {
        lock (_lock)
        {
            // The process may not have started yet.
            _isKilled = true;
            if (_process is { HasExited: false } running)
                running.Kill();
        }
    }

    private void RunToEnd()
    {
        try
        {
            using var process = Process.Start(StartInfo())!;
            lock (_lock)
            {
                _process = process;
                if (_isKilled)
                    process.Kill();
                else if (_isStopping)
                    CloseInput();
            }

            process.OutputDataReceived += (_, line) => Relay(line.Data);
            process.ErrorDataReceived += (_, line) => Relay(line.Data);
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
            process.WaitForExit();
            lock (_lock) _process = null;
            if (!_isStopping)
                ReportUnexpectedExit(process.ExitCode);
            _exited.SetResult();
        }
        catch (Exception e)
        {
            _exited.TrySetException(new CommandFailedException($"cannot run node {name}: {e.Message}", e));
        }
    }

    private ProcessStartInfo StartInfo()
    {
        var start = ThisProgram.StartInfo(["run", "-c", files.GetConfigPath(name), FollowInput, .. debug ? ["-d"] : Array.Empty<string>()]);
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        if (OperatingSystem.IsWindows()) start.StandardOutputEncoding = start.StandardErrorEncoding = RedirectedText.Utf8;
        return start;
    }

    private void CloseInput()
    {
        try
        {
            _process?.StandardInput.Close();
        }
        catch (IOException)
        {
            // The process has already exited.
        }
    }

    private void Relay(string? line)
    {
        if (line is not null)
            MergedLog.Relay(name, line);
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
