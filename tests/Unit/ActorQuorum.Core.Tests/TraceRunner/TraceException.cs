namespace ActorQuorum.Core.Tests.TraceRunner;

/// <summary>An error in a trace, with the file and the line if they are known.</summary>
public sealed class TraceException(string message, Exception? inner = null) : Exception(message, inner);
