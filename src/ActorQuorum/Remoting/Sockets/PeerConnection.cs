namespace ActorQuorum.Remoting.Sockets;

/// <summary>The outgoing connection to another member.</summary>
internal readonly record struct PeerConnection(MemberId Id, bool IsConnected)
{
    /// <summary>The last list of members that the member has reported. It outlasts the connection.</summary>
    public MemberNotice? Notice { get; init; }

    /// <summary>Only an inspection measures the queue.</summary>
    public PeerQueue Queue { get; init; }
}

/// <summary>The messages that wait to be written to a member's socket, including those of a write that has not completed.</summary>
internal readonly record struct PeerQueue(int Messages, long Bytes);
