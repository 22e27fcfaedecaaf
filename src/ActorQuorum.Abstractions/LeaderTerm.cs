namespace ActorQuorum;

/// <summary>One period in which this process is the leader.</summary>
/// <remarks>It can be injected into a service added with <c>AddLeaderHostedService</c>, and into its scoped dependencies.</remarks>
/// <param name="Number">
/// The term of the node, or the token of the service's lock. It increases with each new leader, so it can serve as a fencing token.
/// </param>
public sealed record LeaderTerm(long Number);
