namespace ActorQuorum;

/// <summary>The role of a node, and the leader of its cluster.</summary>
/// <param name="Role">The role.</param>
/// <param name="Term">
/// The latest term that the node has seen. It increases with each new leader, so a leader can use it as a fencing token.
/// </param>
/// <param name="Leader">The leader of that term, or null.</param>
public sealed record NodeRole(Role Role, long Term, MemberInfo? Leader)
{
    /// <summary>Whether the node is the leader.</summary>
    public bool IsLeader => Role == Role.Leader;
}
