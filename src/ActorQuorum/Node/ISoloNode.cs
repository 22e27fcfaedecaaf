namespace ActorQuorum;

/// <summary>
/// A running node that can turn itself into a new single-member cluster ("solo", like etcd's <c>--force-new-cluster</c>) or delete its data
/// (docs/reference/recovery.md).
/// </summary>
/// <remarks>
/// Both operations restart the node in-process. Clients, subscriptions to role changes, and the scripts that run on a role change survive
/// the restart.
/// </remarks>
public interface ISoloNode
{
    /// <inheritdoc cref="QuorumNode.SoloAsync"/>
    Task SoloAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc cref="QuorumNode.ResetAsync"/>
    Task ResetAsync(CancellationToken cancellationToken = default);
}
