using ActorQuorum.Commands;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>A node that runs a callback right after each of the first queries for a lease's remaining time.</summary>
internal sealed class InterruptedNode(QuorumNode node, int interruptions, Func<Task> interrupt) : WrappedNode(node)
{
    private int _queries;

    public override async Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default)
    {
        var answer = await base.QueryAsync(query, consistency, cancellationToken);
        if (Command.TryDecode(query, out var kind, out _) && kind == CommandKind.LeaseTimeToLive
            && Interlocked.Increment(ref _queries) <= interruptions)
            await interrupt();
        return answer;
    }
}
