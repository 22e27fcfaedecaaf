namespace ActorQuorum;

/// <summary>How fresh a query's answer must be.</summary>
public enum Consistency
{
    /// <summary>The answer reflects every write acknowledged before the query began. Requires a quorum (ReadIndex, Raft §8).</summary>
    Linearizable,

    /// <summary>This node answers immediately from its local state, which may be stale.</summary>
    Serializable,
}

/// <summary>A member of the cluster.</summary>
/// <param name="Id">The member's id.</param>
/// <param name="Name">The member's name.</param>
/// <param name="PeerAddress">The host:port for the other members.</param>
/// <param name="ClientAddress">The host:port for clients.</param>
public sealed record MemberInfo(MemberId Id, string Name, string PeerAddress, string ClientAddress)
{
    /// <summary>Whether the member is a learner, which replicates the log but cannot vote.</summary>
    public bool IsLearner { get; init; }
}

/// <summary>A node's point-in-time view of itself and its cluster.</summary>
public sealed record NodeStatus
{
    /// <summary>The id of the cluster.</summary>
    public required ulong ClusterId { get; init; }

    /// <summary>This node.</summary>
    public required MemberInfo Self { get; init; }

    /// <summary>All members including this node, sorted by name.</summary>
    public required IReadOnlyList<MemberInfo> Members { get; init; }

    /// <summary>The current role of this node.</summary>
    public Role Role { get; init; }

    /// <summary>The latest term that this node has seen.</summary>
    public long Term { get; init; }

    /// <summary>The leader of that term, or <see cref="MemberId.None"/>.</summary>
    public MemberId Leader { get; init; }

    /// <summary>The index of the last entry in the log.</summary>
    public long LastIndex { get; init; }

    /// <summary>The highest index known to be committed.</summary>
    public long CommitIndex { get; init; }

    /// <summary>The highest index applied to the state machine.</summary>
    public long AppliedIndex { get; init; }

    /// <summary>The state machine's revision.</summary>
    public long Revision { get; init; }

    /// <summary>The size of the log in bytes, on disk or in memory.</summary>
    public long LogSizeBytes { get; init; }

    /// <summary>The approximate memory usage of the key-value store in bytes, including old versions.</summary>
    public long StateSizeBytes { get; init; }

    /// <summary>The size in bytes at which the key-value store refuses puts.</summary>
    public long StateQuotaBytes { get; init; }

    /// <summary>Whether this node can vote and counts toward a quorum.</summary>
    /// <remarks>A node with a new data directory cannot vote until the other members have accepted it.</remarks>
    public bool CanVote { get; init; }
}

/// <summary>A running node.</summary>
public interface IQuorumNode
{
    /// <summary>The node's current view of itself and its cluster.</summary>
    NodeStatus Status { get; }

    /// <summary>Completes when the node has stopped. Faults with the cause if the node had to stop itself (fail-stop).</summary>
    Task Completion { get; }

    /// <summary>Replicates a command and returns its result once it has been committed and applied.</summary>
    /// <remarks>A follower forwards the command to the leader.</remarks>
    /// <param name="command">The command in the state machine's encoding. Do not change the memory afterwards.</param>
    /// <param name="cancellationToken">Cancels only the wait. The command may still take effect.</param>
    /// <returns>The state machine's result.</returns>
    /// <exception cref="QuorumException">
    /// The request failed. <see cref="QuorumException.Error"/> indicates whether the command may have taken effect.
    /// </exception>
    Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default);

    /// <summary>Answers a query from the state machine.</summary>
    /// <param name="query">The query in the state machine's encoding.</param>
    /// <param name="consistency">How fresh the answer must be.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The state machine's result.</returns>
    /// <exception cref="QuorumException">The request failed.</exception>
    Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default);
}
