namespace ActorQuorum.Capabilities;

internal interface IInspectableNode
{
    /// <summary>Collects the internal state of the node's actors.</summary>
    /// <remarks>The actors are inspected one after another, so their states are captured at slightly different times.</remarks>
    /// <exception cref="QuorumException">The node has stopped, or its actors did not answer in time.</exception>
    Task<NodeInspection> InspectAsync(CancellationToken cancellationToken = default);
}
