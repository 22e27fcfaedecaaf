namespace ActorQuorum.Remoting.Messages;

/// <summary>Thrown when a message from another node cannot be parsed or fails validation.</summary>
internal sealed class MalformedMessageException(string message) : Exception(message);
