namespace ActorQuorum;

/// <summary>Identifies one uninterrupted period in which this process is the leader.</summary>
/// <remarks>It can be injected into a service added with <c>AddLeaderHostedService</c>, and into its scoped dependencies.</remarks>
/// <param name="Number">
/// The Raft term of the embedded node or, in a host that has only a client, the fencing token of the service's lock. It increases with each
/// new leader, so it can serve as a fencing token in both cases.
/// </param>
public sealed record LeaderTerm(long Number);
