using System.Net.Sockets;
using ActorQuorum.Cli.Invocation;
using Microsoft.Extensions.Hosting.Systemd;

namespace ActorQuorum.Cli.Nodes;

/// <summary>Reports the state of this process to systemd, for units with <c>Type=notify</c>. Elsewhere, it does nothing.</summary>
internal sealed class ServiceManager
{
    private readonly SystemdNotifier _notifier = new();
    private string? _progress;

    // Child processes, such as the user's scripts, must not inherit the socket, or they would report the state of the whole service.
    public ServiceManager() => Environment.SetEnvironmentVariable("NOTIFY_SOCKET", null);

    public bool IsListening => _notifier.IsEnabled;

    /// <summary>
    /// Reports that the node has started. This must not wait for a quorum, because <c>systemctl start</c> would then block on the first
    /// member.
    /// </summary>
    public void ReportReady() => Report(_progress is null ? ServiceState.Ready : new($"{ServiceState.Ready}\nSTATUS="));

    /// <summary>
    /// Shows the startup progress in <c>systemctl status</c>. Each change of the text also extends systemd's start timeout.
    /// </summary>
    public void ReportProgress(string progress)
    {
        const long ExtensionMicroseconds = 120_000_000;
        if (progress != _progress) Report(new($"STATUS={progress}\nEXTEND_TIMEOUT_USEC={ExtensionMicroseconds}"));
        _progress = progress;
    }

    public void ReportStopping() => Report(ServiceState.Stopping);

    private void Report(ServiceState state)
    {
        try
        {
            _notifier.Notify(state);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            ErrorLine.Write($"cannot send {state} to the socket in NOTIFY_SOCKET, and continuing without it: {e.Message}");
        }
    }
}
