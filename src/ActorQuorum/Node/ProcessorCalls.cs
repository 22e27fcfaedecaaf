using ActorQuorum.Stores;

namespace ActorQuorum;

/// <summary>
/// Extension methods that send commands to processors through an embedded node. A processor is a command handler of your own that runs
/// atomically on the leader.
/// </summary>
public static class ProcessorCalls
{
    /// <inheritdoc cref="QuorumStore.EnqueueAsync"/>
    /// <remarks>The node can be any node of the cluster. A follower forwards the command to the leader.</remarks>
    public static async Task<Bytes> EnqueueAsync(
        this IQuorumNode node, string name, Bytes payload = default, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        return await new QuorumStore(node).EnqueueAsync(name, payload, cancellationToken).ConfigureAwait(false);
    }
}
