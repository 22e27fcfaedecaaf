namespace ActorQuorum;

/// <summary>The role of a node in its term (Raft §5.1).</summary>
public enum Role
{
    /// <summary>The node follows a leader, or waits for one.</summary>
    Follower = 0,

    /// <summary>The node asks whether it could win an election, without raising its term (dissertation §9.6).</summary>
    PreCandidate = 1,

    /// <summary>The node asks for votes (Raft §5.2).</summary>
    Candidate = 2,

    /// <summary>The node is the leader of its term.</summary>
    Leader = 3,
}
