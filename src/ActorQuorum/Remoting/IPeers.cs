using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Remoting;

/// <summary>Sends messages to the other members. Calls never block and never throw.</summary>
internal interface IPeers
{
    /// <summary>
    /// Whether a message is arriving slowly, so that an overdue answer may still be on its way. Its sender is not known before its end.
    /// </summary>
    bool IsReceivingSlowly => false;

    /// <summary>Null without TLS.</summary>
    PortTls? Tls => null;

    /// <summary>This node's <see cref="MessageHeader.Process"/>.</summary>
    ulong Process => 0;

    /// <summary>
    /// Returns the XOR of the last two process ids that this node has seen in a member's messages. Returns zero if enough members may have
    /// been running in between to form a quorum without this node.
    /// </summary>
    ulong GetRestartId(MemberId member, Membership members) => 0;

    /// <summary>Sends a Raft message to the ElectionActor of its receiver.</summary>
    /// <returns>False if the message definitely was not sent.</returns>
    bool Send(RaftMessage message);

    /// <summary>Sends a non-Raft message to the actor that handles its kind.</summary>
    /// <returns>False if the message definitely was not sent.</returns>
    bool Send(MemberId to, PeerMessage message);

    /// <summary>Registers a member or changes its address. Messages from unknown members are refused.</summary>
    void Connect(MemberId member, PeerAddress address);

    /// <summary>Unregisters a member, so that messages are no longer sent to it or accepted from it.</summary>
    void Disconnect(MemberId member);

    PeerConnection GetConnectionStatus(MemberId member);

    /// <summary>Returns the address at which a member is dialled, or null if it is not known.</summary>
    string? GetDialledAddress(MemberId member) => null;

    /// <summary>Returns the highest feature level that a connected member supports. Null if it has sent nothing yet.</summary>
    int? GetSupportedLevel(MemberId member) => null;

    /// <summary>Whether a member takes automatic backups, according to its last message. Null if that is not known.</summary>
    bool? TakesBackups(MemberId member) => null;

    /// <summary>The default is for peers without sockets, which have no queue.</summary>
    PeerQueue MeasureQueue(MemberId member) => default;

    /// <summary>
    /// Returns how long ago a member reported that it is in the middle of a message from this node, or null if that was not recently.
    /// </summary>
    TimeSpan? GetReceiptAge(MemberId member) => null;

    /// <summary>Returns null for an unknown member, and for peers that do not serialize their messages.</summary>
    PeerTraffic? GetTraffic(MemberId member) => null;
}

/// <summary>A message from a member that passed every check on receipt.</summary>
internal sealed record FromPeer(MemberId From, PeerMessage Message) : IFromWire
{
    public int SizeBytes { get; init; }
}

/// <summary>A refused heartbeat or request for a vote. It shows that the sender's cluster expects a member at this address.</summary>
internal sealed record FromStranger(MessageHeader Header, RaftMessage Message) : IFromWire
{
    public int SizeBytes { get; init; }
}

/// <summary>The connection to a member was lost: unanswered messages may not have arrived.</summary>
internal sealed record PeerLost(MemberId Peer);

/// <summary>A node of this cluster that is not a known member sent a message.</summary>
/// <param name="Peer">The node.</param>
/// <param name="Address">The node's advertised address.</param>
internal sealed record UnknownPeerConnected(MemberId Peer, PeerAddress Address)
{
    /// <summary>The node's start time in Unix milliseconds. Only the constant election uses it; a Raft node sends zero.</summary>
    public long BirthMs { get; init; }
}
