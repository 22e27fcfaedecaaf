namespace ActorQuorum.Remoting.Sockets;

/// <summary>The outgoing connection to another member.</summary>
internal readonly record struct PeerConnection(MemberId Id, bool IsConnected)
{
    /// <summary>Whether the member turned this node away after the last TLS handshake, although its certificate is in order.</summary>
    public bool IsRejected { get; init; }

    /// <summary>Only an inspection measures the queue.</summary>
    public PeerQueue Queue { get; init; }
}

/// <summary>The messages that wait to be written to a member's socket, including those of a write that has not completed.</summary>
internal readonly record struct PeerQueue(int Messages, long Bytes);
