namespace ActorQuorum.Server.Grpc;

/// <summary>An HTTP feature that keeps a call open, and its memory reserved, until the client has read a large response.</summary>
/// <param name="Rest">The bytes to write directly. gRPC would copy them all into Kestrel's buffers in one step.</param>
internal sealed record LongAnswer(ReadOnlyMemory<byte> Rest);
