namespace ActorQuorum.Remoting;

/// <summary>Another member's name, for logging, and its peer address as host:port.</summary>
internal sealed record PeerAddress(string Name, string Address);
