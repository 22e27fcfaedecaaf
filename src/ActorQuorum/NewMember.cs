namespace ActorQuorum;

/// <summary>A member to add.</summary>
/// <param name="Name">The name. It can be empty: the member then reports its name when it starts.</param>
/// <param name="PeerAddress">The address (host:port) that the other members connect to.</param>
/// <param name="ClientAddress">The address (host:port) that clients connect to. Empty if it is not known yet.</param>
public sealed record NewMember(string Name, string PeerAddress, string ClientAddress = "");
