namespace ActorQuorum;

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
