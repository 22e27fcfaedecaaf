using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Remoting;

/// <summary>
/// A node's transport to the other members, as its actors see it: sends messages, and reports the state of the connections.
/// <see cref="RemotePeers"/> implements it over Akka.Remote, and the simulator has its own implementation. Calls never block and never
/// throw.
/// </summary>
internal interface IPeers
{
    /// <summary>
    /// Whether a large message is arriving slowly, in which case an overdue response may still be on its way. The sender is unknown until
    /// the message is complete.
    /// </summary>
    bool IsReceivingSlowly => false;

    /// <summary>The TLS state of the peer port. Null without TLS.</summary>
    PortTls? Tls => null;

    /// <summary>Sends a Raft message to the ElectionActor of its receiver.</summary>
    /// <returns>False if the message definitely was not sent.</returns>
    bool Send(RaftMessage message);

    /// <summary>Sends a non-Raft message to the actor that handles its kind.</summary>
    /// <returns>False if the message definitely was not sent.</returns>
    bool Send(MemberId to, PeerMessage message);

    /// <summary>Registers a member or changes its address. Messages from unknown members are rejected.</summary>
    void Connect(MemberId member, PeerAddress address);

    /// <summary>Unregisters a member, so that messages are no longer sent to it or accepted from it.</summary>
    void Disconnect(MemberId member);

    PeerConnection GetConnectionStatus(MemberId member);

    /// <summary>Asks a node that is not a member for its announcement. The result is null if the node does not reply.</summary>
    Task<MembershipAnnouncement?> ProbeAsync(MemberContact node) => Task.FromResult<MembershipAnnouncement?>(null);

    /// <summary>Returns the address at which a member is dialled, or null if it is not known.</summary>
    string? GetDialledAddress(MemberId member) => null;

    /// <summary>Returns the highest feature level that a connected member supports. Null if it has sent nothing yet.</summary>
    int? GetSupportedLevel(MemberId member) => null;

    /// <summary>Whether a member takes automatic backups, according to its last message. Null if that is not known.</summary>
    bool? TakesBackups(MemberId member) => null;

    /// <summary>Returns the size of the send queue to a member. Transports without sockets have no queue.</summary>
    PeerQueue MeasureQueue(MemberId member) => default;

    /// <summary>
    /// Returns how long ago a member confirmed that it is still receiving a large message from this node, or null if it has not done so
    /// recently.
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

/// <summary>
/// A heartbeat or vote request that was rejected because its sender is not a member of this node's cluster. It shows that the sender's
/// cluster expects a member at this address.
/// </summary>
internal sealed record FromForeignNode(MessageHeader Header, RaftMessage Message) : IFromWire
{
    public int SizeBytes { get; init; }
}

/// <summary>The connection to a member was lost, so messages that have no response yet may not have arrived.</summary>
internal sealed record PeerLost(MemberId Peer);

/// <summary>A node of this cluster that is not a known member sent a message.</summary>
/// <param name="Peer">The node.</param>
/// <param name="Address">The node's advertised address.</param>
internal sealed record UnknownPeerConnected(MemberId Peer, PeerAddress Address)
{
    /// <summary>The node's start time in Unix milliseconds. Only the broadcast election uses it; a Raft node sends zero.</summary>
    public long BirthMs { get; init; }
}
