namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>A node that randomly drops a request before applying it, or drops the response afterwards.</summary>
internal sealed class LossyNode(QuorumNode node, int seed) : IQuorumNode
{
    private readonly Random _random = new(seed);
    private readonly Lock _gate = new();

    public NodeStatus Status => node.Status;

    public Task Completion => node.Completion;

    public async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        var outcome = NextRandom(4);
        if (outcome == 0) throw new QuorumException(QuorumError.OutcomeUnknown, "the request was lost");
        var result = await node.ProposeAsync(command, cancellationToken);
        return outcome == 1 ? throw new QuorumException(QuorumError.OutcomeUnknown, "the answer was lost") : result;
    }

    public Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default) =>
        node.QueryAsync(query, consistency, cancellationToken);

    private int NextRandom(int count)
    {
        lock (_gate) return _random.Next(count);
    }
}
