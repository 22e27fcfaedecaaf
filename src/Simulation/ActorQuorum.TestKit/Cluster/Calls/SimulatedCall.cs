using ActorQuorum.Client.Transport;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Processes;
using Grpc.Core;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// One simulated gRPC call between the production client and a <see cref="SimulatedServer"/>, created by <see cref="SimulatedChannel"/>.
/// The call completes when the server's status arrives, the deadline expires, the client cancels it or the connection breaks.
/// </summary>
#pragma warning disable CA1001 // The token source holds only memory.
internal sealed class SimulatedCall
#pragma warning restore CA1001
{
    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromMilliseconds(100);

    /// <summary>The time without traffic after which a client's keep-alive ping times out, or a proxy closes an idle stream.</summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(10);

    /// <summary>The methods that keep working during the faults that drop only reads and writes.</summary>
    private static readonly string[] s_controlMethods =
    [
        EtcdMethods.LeaseKeepAlive.FullName, EtcdMethods.Watch.FullName, EtcdMethods.Status.FullName, EtcdMethods.MemberList.FullName,
        EtcdMethods.OpenSession.FullName,
    ];

    private readonly ClientRouter _router;
    private readonly ClientLink _link;
    private readonly SimulatedProcess _process;
    private readonly DateTime? _deadline;
    private readonly CancellationTokenSource _reset = new();
    private readonly CancellationTokenRegistration[] _cancellations = [];

    /// <summary>The messages that the client sent before the connection was established.</summary>
    private readonly List<Action<CallInbox>> _pendingSends = [];
    private SimulatedStream? _toServer;
    private SimulatedServerCall? _serverCall;
    private TimeSpan _lastReceivedAt;

    public SimulatedCall(ClientRouter router, ClientLink link, SimulatedProcess process, CallOptions options, CancellationToken closed)
    {
        _router = router;
        _link = link;
        _process = process;
        _cancellations = [options.CancellationToken.Register(Cancel), closed.Register(Cancel)];
        _deadline = options.Deadline;
        if (TimeLeft is { } timeLeft) process.After(process.Clock.ToVirtual(timeLeft), () => End(new(StatusCode.DeadlineExceeded, "")));
    }

    public CallInbox Responses { get; } = new();

    /// <summary>Called with each response message, and with null when the server's final status arrives.</summary>
    public Action<byte[]?>? ResponseReceived { get; set; }

    public Action? Ended { get; set; }

    private TimeSpan Now => _router.Cluster.Now;

    private TimeSpan? TimeLeft => _deadline is { } deadline ? TimeSpan.FromTicks(Math.Max(0, (deadline - Scheduler.UtcNow).Ticks)) : null;

    /// <summary>
    /// Starts the call on a server. <paramref name="onBroken"/> is called when the connection can no longer be used for new calls.
    /// </summary>
    public void Open(SimulatedServer server, string method, Metadata headers, Action onBroken)
    {
        _lastReceivedAt = Now;
        var carriesData = !s_controlMethods.Contains(method);
        var toClient = new SimulatedStream(_link, server.Node, _process, carriesResponses: true) { CarriesData = carriesData };
        _toServer = new(_link, server.Node, server.Process) { CarriesData = carriesData };
        _serverCall = new(headers, response => toClient.Send(() => Receive(response)), _reset.Token)
        {
            GoAway = () => toClient.Send(onBroken), Timeout = TimeLeft,
        };
        _toServer.Send(() => server.Serve(method, _serverCall, (status, trailers) => toClient.Send(() => Receive(status, trailers))));
        _pendingSends.ForEach(Send);
        CheckConnection(server, onBroken);
        server.Process.After(s_checkPeriod, () => ResetIfClientHasExited(server));
    }

    /// <summary>
    /// Sends a message or the end of the request stream. <paramref name="arrive"/> runs on the server with the call's inbox.
    /// </summary>
    public void Send(Action<CallInbox> arrive)
    {
        if (_toServer is null) _pendingSends.Add(arrive);
        else if (!Responses.HasEnded) _toServer.Send(() => arrive(_serverCall!.Requests));
    }

    public void End(Status status, Metadata? trailers = null)
    {
        if (Responses.HasEnded) return;
        foreach (var cancellation in _cancellations) cancellation.Unregister();
        Responses.End(status.StatusCode == StatusCode.OK ? null : new(status, trailers ?? Metadata.Empty));

        // While a fault is holding back reads and writes, discard this call's undelivered request, so that it does not arrive after the
        // call has ended.
        if (_toServer is { CarriesData: true } && _link.DropsRequests) _toServer.DropUndelivered();
        _toServer?.Send(() => _reset.SignalAsync());
        Ended?.Invoke();
    }

    public void Cancel() => End(Status.DefaultCancelled);

    private void Receive(byte[] response)
    {
        _lastReceivedAt = Now;
        ResponseReceived?.Invoke(response);
        Responses.Add(response);
    }

    private void Receive(Status status, Metadata trailers)
    {
        ResponseReceived?.Invoke(null);
        End(status, trailers);
    }

    /// <summary>
    /// Periodically simulates the client's operating system, which closes the connections of a process that has exited, so that the server
    /// cancels their calls. A request that is still in transit arrives first, and can take effect.
    /// </summary>
    private void ResetIfClientHasExited(SimulatedServer server)
    {
        if (Responses.HasEnded || _serverCall!.HasEnded) return;
        if (_process.IsStopped && !_toServer!.HasUndelivered) _toServer.Send(() => _reset.SignalAsync());
        else server.Process.After(s_checkPeriod, () => ResetIfClientHasExited(server));
    }

    /// <summary>
    /// Periodically simulates HTTP/2 keep-alive pings, and fails the call if the connection was reset or has been silent for too long.
    /// </summary>
    private void CheckConnection(SimulatedServer server, Action onBroken)
    {
        if (Responses.HasEnded) return;
        var isCut = !_link.Reaches(server.Node);

        // A ping reply counts as traffic if the network works in both directions and the server is not paused. Behind a proxy it never
        // counts, because the proxy closes idle streams regardless of pings.
        var serverAnswersPings = _router.Kind != ClientRouterKind.Proxy && !isCut && !_link.IsInboundCut && !server.Process.IsPaused;
        if (serverAnswersPings) _lastReceivedAt = Now;

        // A partition resets the connection only if the link is configured that way. Without a partition, a stopped server resets it.
        var isReset = isCut ? _link.ResetsConnections : server.Process.IsStopped;
        if (isReset || Now - _lastReceivedAt > s_maxSilence)
        {
            onBroken();
            End(new(StatusCode.Unavailable, "", new IOException("the connection broke")));
            return;
        }

        _process.After(s_checkPeriod, () => CheckConnection(server, onBroken));
    }
}
