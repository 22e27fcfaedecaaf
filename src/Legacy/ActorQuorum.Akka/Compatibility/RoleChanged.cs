namespace ActorQuorum.Akka;

/// <summary>Published on the event stream when the role, term or leader of a node changes.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="From">The previous role.</param>
/// <param name="To">The current role.</param>
/// <param name="Term">The current term. It never decreases, and each term has at most one leader.</param>
/// <param name="Leader">The leader's name, or null if no leader is known.</param>
[Obsolete("Use ActorQuorum.RoleChanged, which AttachQuorum publishes.", DiagnosticId = Obsoletion.Id)]
public sealed record RoleChanged(string Node, Role From, Role To, long Term, string? Leader);
