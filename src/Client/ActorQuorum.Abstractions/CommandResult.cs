using ActorQuorum.Etcd;

namespace ActorQuorum;

/// <summary>
/// The result of a command or query that was passed to <see cref="IQuorumNode"/>, as returned by the replicated state machine. The state
/// machine is deterministic, so a command has the same result on every node.
/// </summary>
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
