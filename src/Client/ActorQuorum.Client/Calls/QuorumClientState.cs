namespace ActorQuorum.Client;

/// <summary>The last known state of the connection between a <see cref="QuorumClient"/> and its cluster.</summary>
public enum QuorumClientState
{
    /// <summary>No node has responded yet, or a request to the current node has failed since its last response.</summary>
    Searching,

    /// <summary>A node responded to the latest request.</summary>
    Connected,

    /// <summary>Since the last response, every endpoint has been found to be unreachable, unresponsive or without a leader.</summary>
    CutOff,
}
