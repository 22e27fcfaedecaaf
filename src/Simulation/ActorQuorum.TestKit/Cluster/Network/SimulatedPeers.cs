using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.TestKit.Cluster.Network;

/// <summary>
/// The implementation of the peer transport (<see cref="IPeers"/>) for a simulated node. It tracks the node's peers, and sends its messages
/// through the <see cref="SimulatedNetwork"/>.
/// </summary>
internal sealed class SimulatedPeers(
    SimulatedNetwork network, MemberId self, IEnumerable<MemberId> peers, Action<PeerMessage> beforeSend, Func<bool> acceptsUnknownPeers)
    : IPeers
{
    private readonly SortedSet<MemberId> _peers = [.. peers];

    /// <summary>Whether messages from this member are accepted. An accepted unknown node becomes a peer.</summary>
    public bool IsPeer(MemberId from)
    {
        if (!_peers.Contains(from) && from != self && acceptsUnknownPeers()) _peers.Add(from);
        return _peers.Contains(from);
    }

    public bool Send(RaftMessage message) => Send(message.To, new Consensus(message));

    /// <summary>
    /// Sends a message, after showing it to the simulator's invariants. Returns false if there is no connection to the member.
    /// </summary>
    public bool Send(MemberId to, PeerMessage message)
    {
        if (!_peers.Contains(to)) return false;
        beforeSend(message);
        return network.Send(self, to, message);
    }

    public void Connect(MemberId member, PeerAddress address)
    {
        if (member != self && !member.IsNone) _peers.Add(member);
    }

    public void Disconnect(MemberId member)
    {
        if (_peers.Remove(member)) network.Disconnect(self, member);
    }

    public PeerConnection GetConnectionStatus(MemberId member) => _peers.Contains(member) && network.AreLinked(self, member)
        ? new(member, IsConnected: true) { Announcement = network.GetNotice(member) }
        : new(member, IsConnected: false);

    public Task<MembershipAnnouncement?> ProbeAsync(MemberContact node) => Task.FromResult(network.Probe(self, node.Name));

    public int? GetSupportedLevel(MemberId member) => network.GetSupportedLevel(self, member);
}
