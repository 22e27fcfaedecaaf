namespace ActorQuorum.Capabilities;

/// <summary>A node that completes requests in batches for higher throughput. The callers' continuations must not block.</summary>
internal interface IBatchedNode
{
    Task<CommandResult> ProposeInBatchAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken);

    /// <summary>Runs a query. Queries that are not short have their own queue, so that they do not delay other requests.</summary>
    Task<CommandResult> QueryInBatchAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, bool isShort, CancellationToken cancellationToken);
}
