namespace ActorQuorum.TestKit.Runtime;

/// <summary>The cause of an HTTP request between simulated programs that has failed because of a fault.</summary>
internal sealed class SimulatedConnectionException(string message) : IOException(message);
