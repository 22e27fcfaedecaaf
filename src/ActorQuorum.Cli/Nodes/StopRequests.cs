using System.Runtime.InteropServices;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Nodes;

/// <summary>How a node process was asked to stop, which determines how graceful the shutdown is.</summary>
internal enum StopRequest
{
    /// <summary>The whole local cluster is stopping.</summary>
    Immediate,

    /// <summary>
    /// Ctrl-C, SIGTERM or SIGHUP. A Raft node transfers leadership first, and a node of the broadcast election stops immediately.
    /// </summary>
    Signal,

    /// <summary>
    /// Requested with <c>q</c>. Before it stops, a Raft node transfers leadership, and a node of the broadcast election notifies its peers.
    /// </summary>
    HandOver,
}

/// <summary>Waits for requests to stop: signals, the service manager of Windows, and <c>q</c> on standard input.</summary>
internal sealed class StopRequests : IDisposable
{
    private const int MaxLineBytes = 64 << 10;

    private readonly TaskCompletionSource<StopRequest> _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _requestedAgain = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _signals;
    private readonly CancellationTokenRegistration _serviceStop;
    private readonly bool _belongsToCluster;

    /// <param name="belongsToCluster">
    /// Whether <c>cluster</c> started this process and owns its standard input. If so, end of input means that <c>cluster</c> is
    /// stopping or has crashed. Ctrl-C is ignored, because <c>cluster</c> also receives it and decides what to do.
    /// </param>
    /// <param name="readsKeyPresses">Whether <c>q</c> works on a terminal without Enter.</param>
    public StopRequests(bool belongsToCluster, bool readsKeyPresses = false)
    {
        _belongsToCluster = belongsToCluster;
        _signals =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnSignal),
        ];
        _serviceStop = WindowsService.Stopping.Register(Request);
        if (belongsToCluster || !Terminal.IsBackgroundJob())
            new Thread(readsKeyPresses && !Console.IsInputRedirected ? ListenForKeys : Listen)
            {
                IsBackground = true, Name = "stdin",
            }.Start();
    }

    public Task<StopRequest> Requested => _requested.Task;

    /// <summary>Completes when a signal arrives during shutdown, which means that the user does not want to wait.</summary>
    public Task RequestedAgain => _requestedAgain.Task;

    public void Dispose()
    {
        _serviceStop.Dispose();
        foreach (var signal in _signals)
            signal.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        if (_belongsToCluster && context.Signal == PosixSignal.SIGINT) return;
        Request();
    }

    private void Request()
    {
        // A second request cuts the shutdown short, except in a Windows service. When Windows shuts down, a service gets both a signal and
        // a request from the service manager, which are really one request.
        if (!_requested.TrySetResult(StopRequest.Signal) && !WindowsService.Stopping.CanBeCanceled)
            _requestedAgain.TrySetResult();
    }

    private void ListenForKeys()
    {
        try
        {
            while (Console.ReadKey(intercept: true).KeyChar is not ('q' or 'Q'))
            {
                // Ignore other keys.
            }

            _requested.TrySetResult(StopRequest.HandOver);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The terminal was closed. The process keeps running unless it also receives SIGHUP.
        }
    }

    private void Listen()
    {
        // Do not use Console.In, because it changes the settings of the terminal.
        using var input = new StrictStreamReader(Console.OpenStandardInput(), MaxLineBytes, limitsLines: true);
        try
        {
            while (input.ReadLine() is { } line)
            {
                if (line.Trim() is "q" or "Q")
                    _requested.TrySetResult(StopRequest.HandOver);
            }
        }
        catch (IOException)
        {
            // Treat an input that is unreadable or is not text, such as /dev/zero, like a closed one.
        }

        if (_belongsToCluster)
            _requested.TrySetResult(StopRequest.Immediate);
    }
}
