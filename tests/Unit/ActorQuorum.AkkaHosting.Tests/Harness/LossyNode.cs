namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>A node that randomly drops a request before applying it, or drops the response afterwards.</summary>
internal sealed class LossyNode(QuorumNode node, int seed) : WrappedNode(node)
{
    private readonly Random _random = new(seed);
    private readonly Lock _gate = new();

    public override async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        var outcome = NextRandom(4);
        if (outcome == 0) throw new QuorumException(QuorumError.OutcomeUnknown, "the request was lost");
        var result = await base.ProposeAsync(command, cancellationToken);
        return outcome == 1 ? throw new QuorumException(QuorumError.OutcomeUnknown, "the answer was lost") : result;
    }

    private int NextRandom(int count)
    {
        lock (_gate) return _random.Next(count);
    }
}
