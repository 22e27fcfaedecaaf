namespace ActorQuorum.Tests.Support;

/// <summary>A program's own <see cref="IQuorumNode"/>, which passes everything on to another node.</summary>
internal class WrappedNode(IQuorumNode node) : IQuorumNode
{
    public virtual NodeStatus Status => node.Status;

    public Task Completion => node.Completion;

    public virtual Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        node.ProposeAsync(command, cancellationToken);

    public virtual Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default) =>
        node.QueryAsync(query, consistency, cancellationToken);
}
