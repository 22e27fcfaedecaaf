namespace ActorQuorum.StateMachine.Responses;

/// <summary>
/// An encoded response, or part of one. Every node computes the size, because a command is rejected if its response is too large. The bytes
/// are omitted if no caller is waiting for them or if the memory budget is exhausted.
/// </summary>
internal readonly record struct EncodedResponse(long SizeBytes, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>False if only the size was computed.</summary>
    public bool IsWritten => Bytes.Length == SizeBytes;
}
