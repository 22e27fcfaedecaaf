namespace ActorQuorum.Capabilities;

internal interface IInspectableNode
{
    /// <summary>Collects the internal state of the node's actors.</summary>
    /// <remarks>Each actor adds its part in its own turn, so the parts are captured at slightly different times.</remarks>
    /// <exception cref="QuorumException">The node has stopped, or its actors did not answer in time.</exception>
    Task<NodeInspection> InspectAsync(CancellationToken cancellationToken = default);
}
