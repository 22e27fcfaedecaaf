namespace ActorQuorum.Remoting.Sockets;

/// <summary>The status of the outgoing connection to another member.</summary>
internal readonly record struct PeerConnection(MemberId Id, bool IsConnected)
{
    /// <summary>The membership that the member last announced. It is retained after the connection closes.</summary>
    public MembershipAnnouncement? Announcement { get; init; }

    /// <summary>The send queue. It is measured only for debug reports.</summary>
    public PeerQueue Queue { get; init; }
}

/// <summary>The messages that wait to be written to a member's socket, including those of a write that has not completed.</summary>
internal readonly record struct PeerQueue(int Messages, long Bytes);
