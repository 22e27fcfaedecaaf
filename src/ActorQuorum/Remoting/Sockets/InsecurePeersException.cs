namespace ActorQuorum.Remoting.Sockets;

/// <summary>Thrown when a node would listen on a non-loopback address without TLS, and the configuration does not allow it.</summary>
internal sealed class InsecurePeersException(string message) : IOException(message);
