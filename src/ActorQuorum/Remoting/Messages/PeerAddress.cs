namespace ActorQuorum.Remoting.Messages;

/// <summary>The name and address (host:port) of a peer. The name is used in log messages.</summary>
internal sealed record PeerAddress(string Name, string Address);
