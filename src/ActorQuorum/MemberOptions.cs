namespace ActorQuorum;

/// <summary>The name and addresses of a member to configure, add or update.</summary>
/// <param name="Name">The name, unique in the cluster. A member that is added with an empty name reports its name when it starts.</param>
/// <param name="PeerAddress">The host:port that other members connect to.</param>
/// <param name="ClientAddress">The host:port that clients connect to. Empty if it is not known yet.</param>
public sealed record MemberOptions(string Name, string PeerAddress, string ClientAddress = "");
