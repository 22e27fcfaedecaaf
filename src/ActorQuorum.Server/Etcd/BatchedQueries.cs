using ActorQuorum.Capabilities;

namespace ActorQuorum.Server.Etcd;

internal static class BatchedQueries
{
    /// <inheritdoc cref="IBatchedNode.QueryInBatchAsync"/>
    public static Task<CommandResult> QueryInBatchAsync(
        this IQuorumNode node, ReadOnlyMemory<byte> query, Consistency consistency, bool isShort, CancellationToken cancellationToken) =>
        node is IBatchedNode batched
            ? batched.QueryInBatchAsync(query, consistency, isShort, cancellationToken)
            : node.QueryAsync(query, consistency, cancellationToken);
}
