using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Replicas;

/// <summary>
/// A dump of a node's internal state for diagnostics: its Raft state, replication progress, connections and queue lengths.
/// <c>RaftActors.Inspect</c> collects it from the actors.
/// </summary>
internal sealed record DebugReport
{
    /// <summary>The node's status, captured at the same moment as the other Raft state in this record.</summary>
    public required NodeStatus Status { get; init; }

    /// <summary>The member that got this node's vote in the current term.</summary>
    public MemberId Vote { get; init; }

    /// <summary>The index of the first entry in the log. If the log is empty, the next index.</summary>
    public long FirstIndex { get; init; }

    public long LastTerm { get; init; }

    public long DurableIndex { get; init; }

    /// <summary>The progress of each follower. Empty if this node is not the leader.</summary>
    public IReadOnlyList<FollowerProgress> Followers { get; init; } = [];

    public IReadOnlyList<PeerConnection> Peers { get; init; } = [];

    public IReadOnlyList<QueueLength> Queues { get; init; } = [];
}

/// <summary>A follower's replication progress, as seen by the leader.</summary>
/// <param name="Id">The follower.</param>
/// <param name="MatchIndex">The last index that is known to be durable on the follower.</param>
/// <param name="NextIndex">The next index to send.</param>
/// <param name="IsProbing">Whether the leader is still searching for the last common entry, one message at a time.</param>
/// <param name="CanVote">Whether the follower can vote and counts toward a quorum.</param>
/// <param name="InFlight">The number of unacknowledged messages.</param>
/// <param name="SinceHeard">The time since the last message from the follower in this term.</param>
internal sealed record FollowerProgress(
    MemberId Id, long MatchIndex, long NextIndex, bool IsProbing, bool CanVote, int InFlight, TimeSpan SinceHeard);

/// <summary>The length of a queue. The limit is null if the queue has no limit of its own.</summary>
internal sealed record QueueLength(string Name, long Length, long? Limit);
