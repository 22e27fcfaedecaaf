using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Platform.ChildProcesses;

namespace ActorQuorum.Cli.Locks;

/// <summary>
/// Starts the child process of <c>aq lock</c> and forwards stop signals to it. A signal that arrives during the start is forwarded
/// afterwards.
/// </summary>
internal sealed partial class SignalForwarder : IDisposable
{
    private const int HangUp = 1;
    private const int Interrupt = 2;
    private const int Quit = 3;
    private const int BrokenPipe = 13;
    private const nint DefaultAction = 0;

    // The exit code that shells use for "command not found".
    private const int CannotStart = 127;

    private readonly TaskCompletionSource<Process> _started = new();
    private readonly PosixSignalRegistration[] _registrations;
    private volatile bool _hasSignal;

    /// <param name="isForeground">Whether the terminal sends Ctrl-C to the command too. Forwarding would then deliver it twice.</param>
    public SignalForwarder(bool isForeground) => _registrations =
    [
        Forward(PosixSignal.SIGINT, isForeground ? null : Interrupt),
        Forward(PosixSignal.SIGQUIT, isForeground ? null : Quit),
        Forward(PosixSignal.SIGHUP, HangUp),
        Forward(PosixSignal.SIGTERM, ProcessEntry.Terminate),
    ];

    public bool HasSignal => _hasSignal;

    public static void Send(Process process, int signal)
    {
        if (process.HasExited) return;
        if (OperatingSystem.IsWindows()) process.Kill(entireProcessTree: true);
        else ProcessEntry.Signal(process.Id, signal);
    }

    /// <exception cref="CommandFailedException">The process could not be started.</exception>
    public Process Start(ProcessStartInfo start)
    {
        // .NET ignores SIGPIPE. A child would inherit that, so that a pipeline's writer could outlive its reader and keep the lock.
        nint? ownAction = OperatingSystem.IsWindows() ? null : SetAction(BrokenPipe, DefaultAction);
        try
        {
            var process = Process.Start(start)!;
            _started.SetResult(process);
            return process;
        }
        catch (Win32Exception e)
        {
            throw new CommandFailedException(CannotStart, $"cannot run {start.FileName}: {e.Message}", e);
        }
        finally
        {
            if (ownAction is { } action) SetAction(BrokenPipe, action);
        }
    }

    public void Dispose()
    {
        foreach (var registration in _registrations) registration.Dispose();
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetAction(int signal, nint action);

    private PosixSignalRegistration Forward(PosixSignal signal, int? number) => PosixSignalRegistration.Create(signal, context =>
    {
        context.Cancel = true;
        _hasSignal = true;
        if (number is { } signalNumber) _ = SendAsync(signalNumber);
    });

    private async Task SendAsync(int signal) => Send(await _started.Task, signal);
}
