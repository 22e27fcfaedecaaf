using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;
using Akka.Remote;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Remoting;

// Validates the senders of incoming messages, tracks Akka.Remote's association events, and reconnects. Each member sends only over the
// connection that it has opened, so only outbound connections count as connected.
internal sealed partial class RemotePeers
{
    /// <summary>
    /// How often to reconnect to disconnected members. Sending a Raft message also reconnects, but followers rarely message each other.
    /// </summary>
    private static readonly TimeSpan s_reconnectPeriod = TimeSpan.FromSeconds(1);

    /// <summary>Validates a message's header and records what it says about the sender. Returns false if the message is rejected.</summary>
    public bool Accept(in MessageHeader header, bool isFromLeader = false)
    {
        var peer = _peers.GetValueOrDefault(header.From);
        var rejection = PeerMessageValidator.Validate(_options, header, peer is not null);
        if (rejection is null && peer is null) (peer, rejection) = AddUnknown(header);

        // Record the sender's feature level even if it is rejected for being too low, so that operators can see why the member is silent.
        if (peer is not null && rejection is null or { Reason: PeerRejectionKind.FeatureLevel })
            peer.SupportedLevel = header.SupportedLevel;
        if (rejection is not null)
        {
            LogRejection(header, rejection);
            return false;
        }

        if (peer!.Process != header.Process) OnProcessChanged(peer, header.Process);
        peer.TakesBackups = header.TakesBackups;
        if (isFromLeader) _options.OnLeaderAuthPosition?.Invoke(header.LastAuthPosition);
        if (!peer.IsConnected && peer.LoggedAsConnected == false && header.Contact is { } contact) CompareAddresses(peer, contact);
        return true;
    }

    /// <summary>
    /// Whether the sender of a rejected message has included its name and address, and is not a member of this Raft cluster.
    /// </summary>
    public bool IsForeignNode(in MessageHeader header) =>
        !_options.IsBroadcastElection && header.Contact is not null
            && (header.ClusterId != _options.ClusterId || !_peers.ContainsKey(header.From));

    /// <summary>Logs why a message was rejected, at most once per sender and reason in each warning period.</summary>
    public void LogRejection(in MessageHeader header, PeerRejection rejection)
    {
        // Two rejections are normal. NoContact ends once the sender includes its address. WrongReceiver occurs in the broadcast election
        // (`aq vote`), where a node gets a new ID when it restarts and peers may still use the old one.
        if (rejection.Reason == PeerRejectionKind.NoContact
            || (rejection.Reason == PeerRejectionKind.WrongReceiver && _options.IsBroadcastElection))
            return;
        var periods = rejection.Reason == PeerRejectionKind.Cluster ? LogThrottle.ForeignPeriods : 1;

        // Throttle all unknown senders together, because an attacker can use a different id in each message.
        var sender = _peers.ContainsKey(header.From) ? header.From : MemberId.None;
        if (_throttle.Allows($"refused {sender} {rejection.Reason}", periods))
            _logger.LogWarning("Rejecting messages from another node ({Reason}): {Text}", rejection.Reason, rejection.Text);
    }

    /// <summary>
    /// Warns if a member that reaches this node, but cannot be reached in return, reports a different address than the one being dialled.
    /// </summary>
    private void CompareAddresses(RemotePeer peer, SenderContact contact)
    {
        var (reported, dialled) = (new HostAndPort(contact.Host, contact.Port).ToString(), Format(peer.Address));
        if (_options.IsBroadcastElection || HostAndPort.Matches(reported, dialled) || _options.DialAddresses.ContainsKey(peer.Name)) return;
        if (!_throttle.Allows($"moved {peer.Id}", LogThrottle.ForeignPeriods)) return;
        _logger.LogWarning(
            "Member {Peer} reports the peer address {Reported}, but this node connects to {Dialled}. "
            + "If the member has moved, see docs/operate/move-members.md.",
            peer.Name, PeerMessageValidator.Sanitize(reported), dialled);
    }

    /// <summary>
    /// Registers a sender that is not a known member. At the limit, it replaces a disconnected unknown peer, or else is rejected.
    /// </summary>
    private (RemotePeer? Peer, PeerRejection? Rejection) AddUnknown(in MessageHeader header)
    {
        var contact = header.Contact!;
        var address = new PeerAddress(PeerMessageValidator.Sanitize(contact.Name), new HostAndPort(contact.Host, contact.Port).ToString());
        lock (_gate)
        {
            if (_peers.TryGetValue(header.From, out var known)) return (known, null);
            var unknown = _peers.Values.Where(peer => peer.IsUnknown).ToList();
            if (unknown.Count >= _options.UnknownPeerLimit)
            {
                if (unknown.Find(peer => !peer.IsConnected) is not { } evicted)
                    return (null, new(PeerRejectionKind.Full,
                        $"{PeerMessageValidator.NameOf(header)} was rejected, because {_options.UnknownPeerLimit} unknown nodes are "
                        + "already connected."));
                _peers.TryRemove(evicted.Id, out _);
                Retire(evicted);
            }

            var added = CreatePeer(header.From, address);
            added.IsUnknown = true;
            Add(added);
            _nodeActor.Tell(new UnknownPeerConnected(header.From, address) { BirthMs = contact.BirthMs }, ActorRefs.NoSender);
            return (added, null);
        }
    }

    /// <summary>
    /// Reports a member's restart as a lost connection, because its previous process may not have responded to all messages.
    /// </summary>
    private void OnProcessChanged(RemotePeer peer, ulong process)
    {
        lock (_gate)
        {
            if (peer.Process != 0 && peer.Process != process) ReportLost(peer);
            peer.Process = process;
        }
    }

    private void ReportLost(RemotePeer peer) => _nodeActor.Tell(new PeerLost(peer.Id), ActorRefs.NoSender);

    private void OnEvent(AssociationEvent change)
    {
        // Ignore inbound connections. If two members connect to each other simultaneously, Akka closes one of the connections, which
        // must not be reported as a lost peer.
        if (change.IsInbound) return;
        lock (_gate)
        {
            if (change is AssociatedEvent) _connected.Add(change.RemoteAddress);
            else _connected.Remove(change.RemoteAddress);
            foreach (var peer in _peers.Values)
            {
                if (!peer.Address.Equals(change.RemoteAddress)) continue;
                if (change is AssociatedEvent) OnConnected(peer);
                else OnLost(peer, change is AssociationErrorEvent failed ? GetReason(failed.Cause) : "it was closed");
            }
        }
    }

    private void OnConnected(RemotePeer peer)
    {
        peer.IsConnected = true;
        var resolved = Registry.FindResolved(peer.Address) is { } address ? $" ({address})" : "";
        if ((peer.LoggedAsConnected == true && peer.LoggedDetail == resolved) || _isStopped) return;
        (peer.LoggedAsConnected, peer.LoggedDetail) = (true, resolved);
        _logger.LogInformation("Connected to member {Peer} at {Address}.", peer.Name, Format(peer.Address) + resolved);
    }

    private void OnLost(RemotePeer peer, string reason)
    {
        var wasConnected = peer.IsConnected;
        (peer.IsConnected, peer.Process, peer.SupportedLevel) = (false, 0, 0);

        // Notify only after clearing IsConnected, so that the NodeActor does not retry its requests over the lost connection.
        if (wasConnected) ReportLost(peer);
        if (_isStopped) return;
        if (peer.LoggedAsConnected == false)
        {
            // The member was already logged as unreachable. Log again only if it has a host name and the reason has changed, because the
            // reason includes the addresses that the name resolves to.
            if (!peer.HasHostName || reason == peer.LoggedDetail || !_throttle.Allows($"reason {peer.Id}")) return;
            peer.LoggedDetail = reason;
            _logger.LogInformation(
                "Member {Peer} at {Address} still cannot be reached: {Reason}.", peer.Name, Format(peer.Address), reason);
            return;
        }

        if (!_throttle.Allows($"lost {peer.Id}")) return;

        // Members start one after another, so an unreachable member is normal at first.
        if (peer.LoggedAsConnected is null)
            _logger.LogInformation("Member {Peer} at {Address} cannot be reached yet: {Reason}.", peer.Name, Format(peer.Address), reason);
        else
            _logger.LogWarning("The connection to member {Peer} at {Address} was lost: {Reason}.", peer.Name, Format(peer.Address), reason);
        (peer.LoggedAsConnected, peer.LoggedDetail) = (false, reason);
    }

    /// <summary>
    /// Sends a <see cref="Greeting"/> to each disconnected member, which makes Akka.Remote reconnect, and returns whether there were any.
    /// Unknown peers must reconnect on their own.
    /// </summary>
    private bool GreetDisconnected()
    {
        var isAnyDisconnected = false;
        foreach (var peer in _peers.Values)
        {
            if (peer.IsConnected || peer.IsThisNode || peer.IsUnknown) continue;
            isAnyDisconnected = true;
            peer.Tell(Greeting.Instance);
        }

        return isAnyDisconnected;
    }

    private static string GetReason(Exception cause) => cause.GetBaseException() switch
    {
        OperationCanceledException => "it did not respond in time",
        var root => PeerMessageValidator.Sanitize(root.Message).TrimEnd('.'),
    };

    private static string Format(Address address) => $"{address.Host}:{address.Port}";

    /// <summary>Receives connection events from Akka.Remote, and keeps reconnecting to disconnected members.</summary>
    private sealed class ConnectionActor(RemotePeers peers) : UntypedActor, IWithTimers
    {
        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

        protected override void OnReceive(object message)
        {
            if (message is AssociationEvent change) peers.OnEvent(change);
            var isConnectionLost = message is AssociationEvent { IsInbound: false } and not AssociatedEvent;
            if (message is Greeting || (isConnectionLost && !Timers.IsTimerActive(Greeting.Instance))) Reconnect();
        }

        private void Reconnect()
        {
            if (peers.GreetDisconnected()) Timers.StartSingleTimer(Greeting.Instance, Greeting.Instance, s_reconnectPeriod);
        }
    }
}
