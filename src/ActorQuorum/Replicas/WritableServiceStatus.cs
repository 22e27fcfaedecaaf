namespace ActorQuorum.Replicas;

/// <summary>The state that the NodeActor's background tasks publish. Others read it through the <see cref="ReplicaView"/>.</summary>
internal sealed class WritableServiceStatus
{
    /// <summary>How many more voters may fail.</summary>
    public int SpareVoters { get; set; }

    /// <summary>Whether a corruption check has found that this node's state differs from the majority's.</summary>
    public bool HasDivergedState { get; set; }

    /// <summary>How far the background maintenance of the key index is behind. Each unit halves the allowed write rate.</summary>
    public double IndexBacklog { get; set; }

    /// <summary>Whether a peer has reported this node's removal, and no leader has contacted the node since.</summary>
    public bool IsReportedRemoved { get; set; }

    /// <summary>Whether this node has lacked a leader for a while, although it reaches a majority.</summary>
    public bool IsLeaderlessWithQuorum { get; set; }

    /// <summary>What to tell clients while this node is or may be removed from its cluster, and otherwise null.</summary>
    public NodeProblem? RemovalNotice { get; set; }

    /// <summary>What to tell clients while this node is drained because it is unhealthy, and otherwise null.</summary>
    public NodeProblem? DrainNotice { get; set; }
}
