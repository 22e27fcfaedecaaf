namespace ActorQuorum.Server.Calls;

/// <summary>An HTTP feature that keeps a call open, and its memory reserved, until the client has read a large response.</summary>
/// <param name="Rest">
/// The rest of the response, which is written in pieces. It bypasses gRPC and the JSON formatter, which would copy all of it.
/// </param>
internal sealed record LongAnswer(ReadOnlyMemory<byte> Rest);
