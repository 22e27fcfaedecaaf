namespace ActorQuorum.Capabilities;

/// <summary>A node that completes requests in batches for higher throughput. The callers' continuations must not block.</summary>
internal interface IBatchedNode
{
    Task<CommandResult> ProposeInBatchAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken);

    Task<CommandResult> QueryInBatchAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken);
}
