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

    private static readonly string[] s_controlMethods =
    [
        EtcdMethods.LeaseKeepAlive.FullName, EtcdMethods.Watch.FullName, EtcdMethods.Status.FullName, EtcdMethods.MemberList.FullName,
        EtcdMethods.OpenSession.FullName,
    ];

    private readonly Entrance _entrance;
    private readonly ClientLink _link;
    private readonly SimulatedProcess _process;
    private readonly CancellationTokenSource _reset = new();
    private readonly CancellationTokenRegistration[] _cancellations = [];

    /// <summary>The messages that the client sent before the connection was established.</summary>
    private readonly List<Action<Inbox>> _early = [];
    private Line? _up;
    private ServedCall? _served;
    private TimeSpan _heardAt;

    public SimulatedCall(Entrance entrance, ClientLink link, SimulatedProcess process, CallOptions options, CancellationToken closed)
    {
        _entrance = entrance;
        _link = link;
        _process = process;
        _cancellations = [options.CancellationToken.Register(Cancel), closed.Register(Cancel)];
        if (options.Deadline is not { } deadline) return;
        var timeLeft = TimeSpan.FromTicks(Math.Max(0, (deadline - Scheduler.UtcNow).Ticks));
        process.After(process.Clock.ToVirtual(timeLeft), () => End(new(StatusCode.DeadlineExceeded, "")));
    }

    public Inbox Answers { get; } = new();

    /// <summary>Called with each response message, and with null when the server's final status arrives.</summary>
    public Action<byte[]?>? Answered { get; set; }

    public Action? Ended { get; set; }

    private TimeSpan Now => _entrance.Cluster.Now;

    public void Open(SimulatedServer server, string method, Metadata headers, Action onBroken)
    {
        _heardAt = Now;
        var carriesData = !s_controlMethods.Contains(method);
        var down = new Line(_link, server.Node, _process, carriesAnswers: true) { CarriesData = carriesData };
        _up = new(_link, server.Node, server.Process) { CarriesData = carriesData };
        _served = new(headers, answer => down.Send(() => Receive(answer)), _reset.Token) { GoAway = () => down.Send(onBroken) };
        _up.Send(() => server.Serve(method, _served, (status, trailers) => down.Send(() => Receive(status, trailers))));
        _early.ForEach(Send);
        CheckConnection(server, onBroken);
    }

    public void Send(Action<Inbox> arrive)
    {
        if (_up is null) _early.Add(arrive);
        else if (!Answers.HasEnded) _up.Send(() => arrive(_served!.Requests));
    }

    public void End(Status status, Metadata? trailers = null)
    {
        if (Answers.HasEnded) return;
        foreach (var cancellation in _cancellations) cancellation.Unregister();
        Answers.End(status.StatusCode == StatusCode.OK ? null : new(status, trailers ?? Metadata.Empty));
        if (_up is { CarriesData: true } && _link.DropsRequests) _up.DropUndelivered();
        _up?.Send(() => _reset.SignalAsync());
        Ended?.Invoke();
    }

    public void Cancel() => End(Status.DefaultCancelled);

    private void Receive(byte[] answer)
    {
        _heardAt = Now;
        Answered?.Invoke(answer);
        Answers.Add(answer);
    }

    private void Receive(Status status, Metadata trailers)
    {
        Answered?.Invoke(null);
        End(status, trailers);
    }

    private void CheckConnection(SimulatedServer server, Action onBroken)
    {
        if (Answers.HasEnded) return;
        var isCut = !_link.Reaches(server.Node);
        var serverAnswersPings = _entrance.Kind != EntranceKind.Proxy && !isCut && !_link.IsDeaf && server.Process.PausedUntil <= Now;
        if (serverAnswersPings) _heardAt = Now;
        var isReset = isCut ? _link.ResetsConnections : server.Process.IsStopped;
        if (isReset || Now - _heardAt > s_maxSilence)
        {
            onBroken();
            End(new(StatusCode.Unavailable, "", new IOException("the connection broke")));
            return;
        }

        _process.After(s_checkPeriod, () => CheckConnection(server, onBroken));
    }
}
