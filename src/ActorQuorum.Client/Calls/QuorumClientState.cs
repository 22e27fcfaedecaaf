namespace ActorQuorum.Client;

/// <summary>The last known state of the connection between a <see cref="QuorumClient"/> and its cluster.</summary>
public enum QuorumClientState
{
    /// <summary>No node has answered yet, or the one that did has failed a request since.</summary>
    Searching,

    /// <summary>A node has answered the latest request.</summary>
    Connected,

    /// <summary>Since the last answer, each endpoint has been found unreachable, silent or without a leader.</summary>
    CutOff,
}
