using ActorQuorum.Commands;

namespace ActorQuorum.Stores;

internal interface IWatchSource
{
    /// <summary>Watches keys starting at a revision. Revision 0 selects only changes made after this call.</summary>
    IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken);
}

/// <summary>Sends key-value and lease requests, either to a node in this process or over the network to a cluster.</summary>
internal interface IStoreGateway : IWatchSource
{
    /// <summary>The most recently observed Raft term, or 0 if it is unknown.</summary>
    long Term => 0;

    /// <inheritdoc cref="IQuorumNode.ProposeAsync"/>
    Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken);

    /// <inheritdoc cref="IQuorumNode.QueryAsync"/>
    Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken);
}

internal sealed class NodeGateway(IQuorumNode node) : IStoreGateway
{
    public long Term => node.Status.Term;

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        node.ProposeAsync(command, cancellationToken);

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        node.QueryAsync(query, consistency, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
        (node as IWatchSource ?? node.Status.Origin as IWatchSource
            ?? throw new NotSupportedException($"{node.GetType().Name} does not support watches: return the Status of a real node"))
            .WatchAsync(keys, fromRevision, cancellationToken);
}
