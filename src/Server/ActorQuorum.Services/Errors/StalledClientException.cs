namespace ActorQuorum.Server.Errors;

/// <summary>
/// Thrown when a client stops reading its response. The client is disconnected, because it would not read an error either.
/// </summary>
internal sealed class StalledClientException(string message) : Exception(message);
