namespace ActorQuorum;

/// <summary>The term in which this node is the leader.</summary>
/// <remarks>It can be injected into a service added with <c>AddLeaderHostedService</c>, and into its scoped dependencies.</remarks>
/// <param name="Number">The term number. It increases with each new leader, so it can serve as a fencing token.</param>
public sealed record LeaderTerm(long Number);
