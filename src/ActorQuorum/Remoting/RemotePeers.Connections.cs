using ActorQuorum.Remoting.Messages;
using Akka.Actor;
using Akka.Remote;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Remoting;

/// <content>
/// Tracks the connected members, and checks the senders of messages. Each member sends over the connection that it has opened.
/// </content>
internal sealed partial class RemotePeers
{
    /// <summary>
    /// How often to reconnect to disconnected members. Raft messages also trigger a reconnect, but two followers may exchange none.
    /// </summary>
    private static readonly TimeSpan s_callPeriod = TimeSpan.FromSeconds(1);

    public bool Accept(in MessageHeader header)
    {
        var peer = _peers.GetValueOrDefault(header.From);
        var rejection = PeerGate.Validate(_options, header, peer is not null);
        if (rejection is null && peer is null) (peer, rejection) = AddUnknown(header);
        if (rejection is not null)
        {
            LogRefusal(header, rejection);
            return false;
        }

        if (peer!.Process != header.Process) OnProcess(peer, header.Process);
        return true;
    }

    /// <summary>Logs why a message was refused, once per member and reason within a period. All unknown senders count as one.</summary>
    public void LogRefusal(in MessageHeader header, PeerRejection rejection)
    {
        // In the constant election, a restarted node has a new id, so messages addressed to its old id are expected.
        if (rejection.Reason == PeerRefusal.NoContact || (rejection.Reason == PeerRefusal.WrongReceiver && _options.IsVoting)) return;
        var periods = rejection.Reason == PeerRefusal.Cluster ? LogThrottle.ForeignPeriods : 1;

        // An attacker can use a different id in each message.
        var sender = _peers.ContainsKey(header.From) ? header.From : MemberId.None;
        if (_throttle.Allows($"refused {sender} {rejection.Reason}", periods))
            _logger.LogWarning("Messages from another node are refused ({Reason}): {Text}", rejection.Reason, rejection.Text);
    }

    private (RemotePeer? Peer, PeerRejection? Refusal) AddUnknown(in MessageHeader header)
    {
        var contact = header.Contact!;
        var address = new PeerAddress(PeerGate.Shown(contact.Name), new HostAndPort(contact.Host, contact.Port).ToString());
        lock (_gate)
        {
            if (_peers.TryGetValue(header.From, out var known)) return (known, null);
            var unknown = _peers.Values.Where(peer => peer.IsUnknown).ToList();
            if (unknown.Count >= _options.UnknownPeerLimit)
            {
                if (unknown.Find(peer => !peer.IsConnected) is not { } silent)
                    return (null, new(PeerRefusal.Full,
                        $"{PeerGate.NameOf(header)} was refused, "
                        + $"because {_options.UnknownPeerLimit} unknown nodes are already connected."));
                _peers.TryRemove(silent.Id, out _);
                Forget(silent);
            }

            var added = CreatePeer(header.From, address);
            added.IsUnknown = true;
            Add(added);
            _node.Tell(new UnknownPeerConnected(header.From, address) { BirthMs = contact.BirthMs }, ActorRefs.NoSender);
            return (added, null);
        }
    }

    /// <summary>
    /// Reports a member's restart as a lost connection, because the previous process may have left messages unanswered.
    /// </summary>
    private void OnProcess(RemotePeer peer, ulong process)
    {
        lock (_gate)
        {
            if (peer.Process != 0 && peer.Process != process) TellLost(peer);
            peer.Process = process;
        }
    }

    private void TellLost(RemotePeer peer) => _node.Tell(new PeerLost(peer.Id), ActorRefs.NoSender);

    private void OnEvent(AssociationEvent happened)
    {
        // If two members connect to each other simultaneously, Akka closes one of the connections. This does not count as a loss.
        if (happened.IsInbound) return;
        lock (_gate)
        {
            if (happened is AssociatedEvent) _connected.Add(happened.RemoteAddress);
            else _connected.Remove(happened.RemoteAddress);
            foreach (var peer in _peers.Values)
            {
                if (!peer.Address.Equals(happened.RemoteAddress)) continue;
                if (happened is AssociatedEvent) OnConnected(peer);
                else OnLost(peer, happened is AssociationErrorEvent failed ? ReasonOf(failed.Cause) : "it was closed");
            }
        }
    }

    private void OnConnected(RemotePeer peer)
    {
        peer.IsConnected = true;
        if (peer.LoggedAsConnected == true || _isStopped) return;
        peer.LoggedAsConnected = true;
        _logger.LogInformation("Connected to member {Peer} at {Address}.", peer.Name, TextOf(peer.Address));
    }

    private void OnLost(RemotePeer peer, string reason)
    {
        var wasConnected = peer.IsConnected;
        (peer.IsConnected, peer.Process) = (false, 0);

        // Notify only after clearing IsConnected, so that the NodeActor does not retry its requests over the lost connection.
        if (wasConnected) TellLost(peer);
        if (peer.LoggedAsConnected == false || _isStopped || !_throttle.Allows($"lost {peer.Id}")) return;

        // Members start one after another, so an unreachable member is normal at first.
        if (peer.LoggedAsConnected is null)
            _logger.LogInformation("Member {Peer} at {Address} cannot be reached yet: {Reason}.", peer.Name, TextOf(peer.Address), reason);
        else
            _logger.LogWarning("The connection to member {Peer} at {Address} was lost: {Reason}.", peer.Name, TextOf(peer.Address), reason);
        peer.LoggedAsConnected = false;
    }

    /// <summary>Greets the disconnected members and returns whether there were any. Unknown peers must reconnect on their own.</summary>
    private bool CallAbsent()
    {
        var isAnyAbsent = false;
        foreach (var peer in _peers.Values)
        {
            if (peer.IsConnected || peer.IsThisNode || peer.IsUnknown) continue;
            isAnyAbsent = true;
            peer.Tell(Greeting.Instance);
        }

        return isAnyAbsent;
    }

    private static string ReasonOf(Exception cause) => PeerGate.Shown(cause.GetBaseException().Message).TrimEnd('.');

    private static string TextOf(Address address) => $"{address.Host}:{address.Port}";

    /// <summary>Receives connection events from Akka.Remote, and keeps reconnecting to disconnected members.</summary>
    private sealed class ConnectionActor(RemotePeers peers) : UntypedActor, IWithTimers
    {
        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

        protected override void OnReceive(object message)
        {
            if (message is AssociationEvent happened) peers.OnEvent(happened);
            var isConnectionLost = message is AssociationEvent { IsInbound: false } and not AssociatedEvent;
            if (message is Greeting || (isConnectionLost && !Timers.IsTimerActive(Greeting.Instance))) Call();
        }

        private void Call()
        {
            if (peers.CallAbsent()) Timers.StartSingleTimer(Greeting.Instance, Greeting.Instance, s_callPeriod);
        }
    }
}
