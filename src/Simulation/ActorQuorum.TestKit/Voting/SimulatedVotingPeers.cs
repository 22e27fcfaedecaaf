using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.TestKit.Voting;

/// <summary>A node's known peers in the broadcast election, and its connections to them over the <see cref="VotingNetwork"/>.</summary>
internal sealed class SimulatedVotingPeers(MemberId self, VotingNetwork network) : IPeers
{
    private readonly SortedSet<MemberId> _known = [];

    public bool Contains(MemberId member) => _known.Contains(member);

    public bool Send(RaftMessage message) =>
        throw new InvalidOperationException($"a node of the broadcast election sends a {message.GetType().Name}");

    public bool Send(MemberId to, PeerMessage message) => _known.Contains(to) && network.Send(self, to, message);

    public void Connect(MemberId member, PeerAddress address) => _known.Add(member);

    public void Disconnect(MemberId member) => _known.Remove(member);

    public PeerConnection GetConnectionStatus(MemberId member) => new(member, _known.Contains(member));
}
