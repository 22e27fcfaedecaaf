using ActorQuorum.Etcd;

namespace ActorQuorum;

/// <summary>The state machine's result for a command or a query. It is the same on every node.</summary>
/// <param name="Code">Zero for success, otherwise an error code. The key-value store uses gRPC's codes.</param>
/// <param name="Error">The error message, or null.</param>
/// <param name="Revision">The revision after the command, or the revision that the query read.</param>
/// <param name="Payload">The result in the state machine's encoding.</param>
public sealed record CommandResult(int Code, string? Error, long Revision, ReadOnlyMemory<byte> Payload)
{
    /// <summary>Whether the command succeeded.</summary>
    public bool IsSuccess => Code == 0;

    internal ErrorCode ErrorCode => EtcdErrors.Read(Error);
}
