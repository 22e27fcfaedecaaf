namespace ActorQuorum;

/// <summary>
/// The low-level interface of a running Raft node: it reports the node's status, and submits encoded commands and queries to the replicated
/// state machine. To work with keys and leases, use <c>QuorumNode</c> instead.
/// </summary>
public interface IQuorumNode
{
    /// <summary>The node's current view of itself and its cluster.</summary>
    NodeStatus Status { get; }

    /// <summary>Completes when the node has stopped. Faults with the cause if the node had to stop itself (fail-stop).</summary>
    Task Completion { get; }

    /// <summary>Replicates a command and returns its result once it has been committed and applied.</summary>
    /// <remarks>A follower forwards the command to the leader.</remarks>
    /// <param name="command">The command in the state machine's encoding. It is copied before the method returns.</param>
    /// <param name="cancellationToken">Cancels only the wait. The command may still take effect.</param>
    /// <returns>The state machine's result.</returns>
    /// <exception cref="QuorumException">
    /// The request failed. <see cref="QuorumException.Error"/> indicates whether the command may have taken effect.
    /// </exception>
    Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default);

    /// <summary>Runs a read-only query on the state machine.</summary>
    /// <param name="query">The query in the state machine's encoding.</param>
    /// <param name="consistency">The consistency level of the query.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The state machine's result.</returns>
    /// <exception cref="QuorumException">The request failed.</exception>
    Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default);
}
