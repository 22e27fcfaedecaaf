using System.Collections.Concurrent;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Tests.ActorSystems;
using Akka.Actor;

namespace ActorQuorum.Tests.Remoting;

/// <summary>A member whose actors record their messages.</summary>
internal sealed class TestMember
{
    private readonly ConcurrentQueue<object> _messages = [];
    private readonly IReadOnlyCollection<string> _log;

    private readonly string _dialedHost;

    // The host parameter is the member's configured host name. Other members may dial it by a different name.
    public TestMember(
        NodeSystems systems, ulong id, int port = 0, Func<PeerOptions, PeerOptions>? change = null, string host = "127.0.0.1",
        string? dialedHost = null, string akka = "")
    {
        _dialedHost = dialedHost ?? host;
        System = systems.Create(akka, host: host, port: port);
        Port = NodeSystems.GetEndPoint(System).Port;
        IActorRef Start(string name) => NodeSystems.Start(System, name, (message, _) => _messages.Enqueue(message));
        Start(PeerRouting.Election);
        Start(PeerRouting.Snapshots);
        var options = new PeerOptions
        {
            ClusterId = 0xC, Self = new MemberId(id), Incarnation = id, Contact = new SenderContact($"n{id}", host, Port, 0),
            FrameSizeBytes = 1 << 20,
            WarningPeriod = TimeSpan.Zero,
        };
        Options = change?.Invoke(options) ?? options;
        var log = new RecordingLoggers();
        _log = log.Lines;
        Peers = new RemotePeers(System, Options, log);
        Peers.Start(Start(PeerRouting.Node));
    }

    public ActorSystem System { get; }

    public int Port { get; }

    public PeerOptions Options { get; }

    public RemotePeers Peers { get; }

    public IReadOnlyList<string> Infos => [.. _log.Where(line => line.StartsWith("Information", StringComparison.Ordinal))];

    public IReadOnlyList<string> Warnings => [.. _log.Where(line => line.StartsWith("Warning", StringComparison.Ordinal))];

    public MemberId Id => Options.Self;

    public IReadOnlyList<object> Messages => [.. _messages];

    public PeerAddress Address => new(Options.Contact.Name, new HostAndPort(_dialedHost, Port).ToString());

    public long Refused => PeerMessageReceiver.Get(System).RejectedCount;

    public bool IsConnectedTo(TestMember other) => Peers.GetConnectionStatus(other.Id).IsConnected;

    public Heartbeat Heartbeat(TestMember to, long round = 1) => new(0, Id, to.Id, 1, Options.Incarnation, 0, round);

    /// <summary>Makes two members known to each other and waits until both are connected.</summary>
    public async Task ConnectAsync(TestMember other)
    {
        Peers.Connect(other.Id, other.Address);
        other.Peers.Connect(Id, Address);
        await Eventually.ShouldBeAsync(() => IsConnectedTo(other) && other.IsConnectedTo(this), "the members are connected");
    }

    public Task ShouldReceiveAsync(Func<object, bool> predicate, string description) =>
        Eventually.ShouldBeAsync(() => _messages.Any(predicate), description);

    public async Task StopAsync()
    {
        Peers.Stop();
        await System.Terminate().InTime();
    }
}
