namespace ActorQuorum.TestKit.Events;

/// <summary>An event of a simulated cluster: a <see cref="MemberMessage"/> has arrived or was lost, or a role has changed.</summary>
public interface IClusterEvent;

/// <summary>A node has changed its role. As in the node's log, starting a pre-vote does not count as a change.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="From">The previous role.</param>
/// <param name="To">The new role.</param>
/// <param name="Term">The node's term after the change.</param>
public sealed record RoleChange(string Node, Role From, Role To, long Term) : IClusterEvent;

/// <summary>A partition or a rule has dropped a message between two running members.</summary>
/// <param name="Message">The message.</param>
public sealed record MessageLost(MemberMessage Message) : IClusterEvent;
