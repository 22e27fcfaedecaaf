namespace ActorQuorum.Server.Tests;

/// <summary>A program's own <see cref="IQuorumNode"/>, which passes everything on to another node.</summary>
internal sealed class WrappedNode(IQuorumNode node) : IQuorumNode
{
    public NodeStatus Status => node.Status;

    public Task Completion => node.Completion;

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        node.ProposeAsync(command, cancellationToken);

    public Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default) =>
        node.QueryAsync(query, consistency, cancellationToken);
}
