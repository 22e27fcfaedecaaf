using System.Collections.Concurrent;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using Akka.Actor;
using Akka.Remote;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Remoting;

/// <summary>
/// The production implementation of <see cref="IPeers"/>: exchanges messages with the other members over Akka.Remote. It keeps a
/// <see cref="RemotePeer"/> for each member, reconnects to disconnected members, validates the senders of incoming messages, and notifies
/// the NodeActor of lost connections. This class is thread-safe.
/// </summary>
internal sealed partial class RemotePeers : IPeers
{
    private static readonly TimeSpan s_closeDelay = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<MemberId, RemotePeer> _peers = new();
    private readonly ExtendedActorSystem _system;
    private readonly PeerOptions _options;
    private readonly ILogger _logger;
    private readonly LogThrottle _throttle;
    private readonly Lock _gate = new();

    // All addresses that Akka.Remote has reported as connected, including addresses that do not belong to a member yet.
    private readonly HashSet<Address> _connected = [];

    private readonly IActorRef _connectionActor;
    private IActorRef _nodeActor = ActorRefs.Nobody;
    private volatile bool _isStarted;
    private volatile bool _isStopped;

    /// <summary>Prepares the connections. Received messages are rejected until <see cref="Start"/>.</summary>
    public RemotePeers(ActorSystem system, PeerOptions options, ILogger logger)
    {
        (_system, _options, _logger) = ((ExtendedActorSystem)system, options, logger);
        _throttle = new LogThrottle(options.Time, options.WarningPeriod);
        foreach (var (id, address) in options.Peers) Add(id, address);
        var admission = PeerAdmission.Get(system);
        var dialHosts = options.DialAddresses.Values.Select(address => HostAndPort.TryParse(address)?.Host).OfType<string>();
        var members = _peers.Select(each => each.Value).Where(peer => !peer.IsUnknown);
        admission.MemberHosts = members.Select(peer => peer.Address.Host).Concat(dialHosts);
        admission.GetAnnouncement = options.GetAnnouncement;
        admission.GetLeaderHost = () => _peers.GetValueOrDefault(options.GetLeader())?.Address.Host;

        // Admit callers from unknown hosts before Start, while unknown peers are accepted anyway, and while this node has no other members.
        // A lone node must hear from another cluster that counts it as a member, and it has no member that a caller could impersonate.
        admission.AdmitsUnknownHosts = () => !_isStarted || !members.Any() || options.AcceptsUnknownPeers?.Invoke() == true;

        // Subscribe now: Akka reports a new connection only once, and the node's actors may open one before Start is called.
        _connectionActor = _system.SystemActorOf(Props.Create(() => new ConnectionActor(this)), "peers");
        _system.EventStream.Subscribe(_connectionActor, typeof(AssociationEvent));
        _connectionActor.Tell(Greeting.Instance, ActorRefs.NoSender);
    }

    public int PeerCount => _peers.Count;

    public PortTls? Tls => Registry.Tls;

    public bool IsReceivingSlowly => Registry.IsSlowFrameArriving;

    private PeerSocketRegistry Registry => PeerSocketRegistry.Get(_system);

    /// <summary>Starts accepting messages. The node's actors must already exist.</summary>
    /// <param name="node">The NodeActor. Receives <see cref="PeerLost"/> and <see cref="UnknownPeerConnected"/>.</param>
    public void Start(IActorRef node)
    {
        _nodeActor = node;
        _isStarted = true;
        PeerMessageReceiver.Get(_system).Open(this);
    }

    /// <summary>
    /// Stops sending and accepting messages. When the system terminates, Akka.Remote still writes the earlier ones, for at most
    /// <c>akka.remote.flush-wait-on-shutdown</c>, so a peer that is slow to read can lose them.
    /// </summary>
    public void Stop()
    {
        _isStopped = true;
        PeerMessageReceiver.Get(_system).Close();
        _system.Stop(_connectionActor);
    }

    public bool Send(RaftMessage message) => Send(message.To, new Consensus(message));

    public bool Send(MemberId to, PeerMessage message)
    {
        if (_isStopped || !_peers.TryGetValue(to, out var peer) || peer.IsThisNode) return false;

        // Do not send requests without a connection, because the caller would wait for a reply from a member that may be down.
        // All other messages are sent regardless, because sending is what opens the connection.
        var expectsReply = message is Forward or ProcessorsRequest or SummaryRequest or RequestBatch { Forwards.IsEmpty: false };
        if (!peer.IsConnected) peer.Traffic.RecordSendFailure();
        if (expectsReply && !peer.IsConnected) return false;
        if (!MessageEncoding.Fits(message, _options.FrameSizeBytes))
        {
            if (peer.IsConnected) peer.Traffic.RecordSendFailure();
            LogTooLarge(peer, message);
            return false;
        }

        peer.Tell(message);
        return true;
    }

    public void Connect(MemberId member, PeerAddress address)
    {
        // A Greeting makes the connection actor connect to all disconnected members.
        if (Add(member, address)) _connectionActor.Tell(Greeting.Instance, ActorRefs.NoSender);
    }

    public void Disconnect(MemberId member)
    {
        lock (_gate)
        {
            if (_peers.TryRemove(member, out var former)) Retire(former);
        }
    }

    public PeerConnection GetConnectionStatus(MemberId member) => _peers.TryGetValue(member, out var peer)
        ? new(member, peer.IsConnected) { Announcement = Registry.FindAnnouncement(peer.Address) }
        : new(member, IsConnected: false);

    public Task<MembershipAnnouncement?> ProbeAsync(MemberContact node) =>
        Registry.IsInUse && HostAndPort.TryParse(node.PeerAddress) is { } address
            ? Task.Run(() => PeerProbe.AskAsync(address.OrLoopback(), Tls?.Loaded))
            : Task.FromResult<MembershipAnnouncement?>(null);

    public string? GetDialledAddress(MemberId member) => _peers.TryGetValue(member, out var peer) ? Format(peer.Address) : null;

    public bool? TakesBackups(MemberId member) => _peers.GetValueOrDefault(member)?.TakesBackups;

    public int? GetSupportedLevel(MemberId member) =>
        _peers.GetValueOrDefault(member) is { IsConnected: true, SupportedLevel: > 0 and var level } ? level : null;

    public PeerTraffic? GetTraffic(MemberId member) => _peers.TryGetValue(member, out var peer) ? peer.Traffic : null;

    public PeerQueue MeasureQueue(MemberId member) =>
        _peers.TryGetValue(member, out var peer) ? Registry.MeasureQueue(peer.Address) : default;

    public TimeSpan? GetReceiptAge(MemberId member) =>
        _peers.TryGetValue(member, out var peer) ? Registry.GetReceiptAge(peer.Address) : null;

    /// <summary>Registers a member. Returns true if it was unknown or its address has changed.</summary>
    private bool Add(MemberId member, PeerAddress address)
    {
        if (member.IsNone || member == _options.Self) return false;
        RemotePeer added;
        try
        {
            added = CreatePeer(member, address);
        }
        catch (ArgumentException e)
        {
            if (_throttle.Allows($"address {member}"))
                _logger.LogWarning("Member {Peer} cannot be reached: {Reason}", address.Name, e.Message);
            return false;
        }

        lock (_gate)
        {
            if (_peers.TryGetValue(member, out var former) && former.Address.Equals(added.Address))
            {
                if (!former.IsUnknown) return false;
                former.IsUnknown = false;
                return true;
            }

            if (former is not null) Retire(former);
            Add(added);
            return true;
        }
    }

    private RemotePeer CreatePeer(MemberId member, PeerAddress address) => new(
        _system, _options, member, _options.DialAddresses.TryGetValue(address.Name, out var moved) ? new(address.Name, moved) : address);

    private void Add(RemotePeer peer)
    {
        peer.IsConnected = _connected.Contains(peer.Address);
        _peers[peer.Id] = peer;
    }

    private void Retire(RemotePeer former)
    {
        // Delay the close, because Akka would discard any messages that are still queued.
        _system.Scheduler.Advanced.ScheduleOnce(s_closeDelay, () => CloseUnused(former.Address));
        if (!former.IsConnected) return;
        former.IsConnected = false;
        ReportLost(former);
    }

    private void CloseUnused(Address address)
    {
        lock (_gate)
        {
            if (_isStopped || _peers.Values.Any(peer => peer.Address.Equals(address))) return;
        }

        // Without a uid, Quarantine only closes the connections. The member can still reconnect.
        ((IRemoteActorRefProvider)_system.Provider).Quarantine(address, null);
    }

    private void LogTooLarge(RemotePeer peer, PeerMessage message)
    {
        if (!_throttle.Allows($"size {peer.Id}")) return;
        _logger.LogWarning(
            "A {Kind} to member {Peer} was not sent, because it is larger than limits.frame-size ({Limit} bytes). "
            + "Raise the limit on all members, or ask for less data.",
            message is Consensus(var raft) ? raft.GetType().Name : message.GetType().Name, peer.Name, _options.FrameSizeBytes);
    }
}
