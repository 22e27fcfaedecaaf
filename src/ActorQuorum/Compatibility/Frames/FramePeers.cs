using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Compatibility.Frames;

/// <summary>
/// A decorator for the node's <see cref="IPeers"/>, used when the application supplies an <c>IFrameTransport</c>. It forwards every
/// call, and also reports added and removed members to the <see cref="FrameNetwork"/>.
/// </summary>
internal sealed class FramePeers(IPeers peers, FrameNetwork network) : IPeers
{
    public ulong Process => peers.Process;

    public ulong GetRestartId(MemberId member, Membership members) => peers.GetRestartId(member, members);

    public bool IsReceivingSlowly => peers.IsReceivingSlowly;

    public bool Send(RaftMessage message) => peers.Send(message);

    public bool Send(MemberId to, PeerMessage message) => peers.Send(to, message);

    public void Connect(MemberId member, PeerAddress address)
    {
        network.AddMember(member, address.Address);
        peers.Connect(member, address);
    }

    public void Disconnect(MemberId member)
    {
        peers.Disconnect(member);
        network.RemoveMember(member);
    }

    public PeerConnection GetConnectionStatus(MemberId member) => peers.GetConnectionStatus(member);

    public int? GetSupportedLevel(MemberId member) => peers.GetSupportedLevel(member);

    public PeerQueue MeasureQueue(MemberId member) => peers.MeasureQueue(member);

    public TimeSpan? GetReceiptAge(MemberId member) => peers.GetReceiptAge(member);

    public PeerTraffic? GetTraffic(MemberId member) => peers.GetTraffic(member);
}
