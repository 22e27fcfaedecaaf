using ActorQuorum.Stores;

namespace ActorQuorum;

/// <summary>Sends commands to processors.</summary>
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
