namespace ActorQuorum;

/// <summary>A member of the cluster.</summary>
/// <param name="Id">The member's ID.</param>
/// <param name="Name">The member's name.</param>
/// <param name="PeerAddress">The address (host:port) that the other members connect to.</param>
/// <param name="ClientAddress">The address (host:port) that clients connect to.</param>
public sealed record MemberInfo(MemberId Id, string Name, string PeerAddress, string ClientAddress)
{
    /// <summary>Whether the member is a learner, which replicates the log but cannot vote.</summary>
    public bool IsLearner { get; init; }
}
