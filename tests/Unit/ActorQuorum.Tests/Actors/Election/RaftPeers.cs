using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Tests.Actors.Election;

/// <summary>Passes outgoing Raft messages to the test.</summary>
internal sealed class RaftPeers(Action<RaftMessage> send) : IPeers
{
    public bool Send(RaftMessage message)
    {
        send(message);
        return true;
    }

    public bool Send(MemberId to, PeerMessage message) => throw new NotSupportedException();

    public void Connect(MemberId member, PeerAddress address) => throw new NotSupportedException();

    public void Disconnect(MemberId member) => throw new NotSupportedException();

    public PeerConnection GetConnectionStatus(MemberId member) => throw new NotSupportedException();
}
