using ActorQuorum.ClientSimulation.Servers;
using ActorQuorum.ClientSimulation.Wire;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Processes;
using Grpc.Core;

namespace ActorQuorum.ClientSimulation.Network;

/// <summary>One call between a client and a server. It ends with the server's status, its deadline, or its connection.</summary>
internal sealed class SimulatedCall : IDisposable
{
    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromMilliseconds(100);

    /// <summary>After this time, a client gives up waiting for the answer to a ping, and a proxy cuts a quiet stream.</summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(10);

    private readonly SimulatedProcess _process = SimulatedProcess.Current;
    private readonly CancellationTokenSource _reset = new();
    private readonly Entrance _entrance;
    private readonly string _client;
    private readonly Line _up;
    private readonly Line _down;
    private readonly CancellationTokenRegistration[] _cancellations = [];
    private ServedCall? _served;
    private TimeSpan _heardAt;

    public SimulatedCall(Entrance entrance, string client, CallOptions options, CancellationToken closed)
    {
        _entrance = entrance;
        _client = client;
        _up = new(entrance, client);
        _down = new(entrance, client);
        _down.Connect(_process);
        _cancellations = [options.CancellationToken.Register(Dispose), closed.Register(Dispose)];
        if (options.Deadline is { } deadline) _process.After(deadline - Scheduler.UtcNow, () => End(new(StatusCode.DeadlineExceeded, "")));
    }

    public Inbox Answers { get; } = new();

    public Action? Answered { get; set; }

    private TimeSpan Now => _entrance.Cluster.Now;

    public void Open(SimulatedServer server, string method, Metadata headers, Action onBroken)
    {
        _heardAt = Now;
        _served = new(method, headers, answer => _down.Send(() => Receive(answer)), _reset.Token);
        _up.Send(() => server.Serve(_served, (status, trailers) => _down.Send(() => Receive(status, trailers))));
        _up.Connect(server.Process);
        CheckConnection(server, onBroken);
    }

    public void Send(Action<Inbox> arrive)
    {
        if (!Answers.HasEnded) _up.Send(() => arrive(_served!.Requests));
    }

    public void End(Status status, Metadata? trailers = null)
    {
        if (Answers.HasEnded) return;
        foreach (var cancellation in _cancellations) cancellation.Unregister();
        Answers.End(status.StatusCode == StatusCode.OK ? null : new(status, trailers ?? Metadata.Empty));
        _up.Send(() => _reset.SignalAsync());
    }

    public void Dispose() => End(Status.DefaultCancelled);

    private void Receive(byte[] answer)
    {
        _heardAt = Now;
        Answered?.Invoke();
        Answers.Add(answer);
    }

    private void Receive(Status status, Metadata trailers)
    {
        Answered?.Invoke();
        End(status, trailers);
    }

    private void CheckConnection(SimulatedServer server, Action onBroken)
    {
        if (Answers.HasEnded) return;
        var isCut = _entrance.CutClient == _client;
        var serverAnswersPings = _entrance.Kind != EntranceKind.Proxy && !isCut && server.Process.PausedUntil <= Now;
        if (serverAnswersPings) _heardAt = Now;
        if ((server.Process.IsStopped && !isCut) || Now - _heardAt > s_maxSilence)
        {
            onBroken();
            End(new(StatusCode.Unavailable, "", new IOException("the connection broke")));
        }

        _process.After(s_checkPeriod, () => CheckConnection(server, onBroken));
    }
}
