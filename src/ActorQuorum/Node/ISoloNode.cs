namespace ActorQuorum;

/// <summary>A node that can leave its cluster or delete its data while it runs (docs/reference/recovery.md).</summary>
/// <remarks>Both operations restart the node in-process. Clients, role subscriptions and scripts survive the restart.</remarks>
public interface ISoloNode
{
    /// <inheritdoc cref="QuorumNode.SoloAsync"/>
    Task SoloAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc cref="QuorumNode.ResetAsync"/>
    Task ResetAsync(CancellationToken cancellationToken = default);
}
