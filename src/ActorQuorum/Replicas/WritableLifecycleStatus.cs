namespace ActorQuorum.Replicas;

/// <summary>The state that a node publishes while it starts and stops. Others read it through the <see cref="ReplicaView"/>.</summary>
internal sealed class WritableLifecycleStatus
{
    /// <summary>The progress of a slow start, as a sentence. Null if the node has started, or is starting quickly.</summary>
    public string? StartProgress { get; set; }

    public volatile bool IsStopping;

    /// <summary>The node object, for <see cref="NodeStatus.Origin"/>.</summary>
    public object? Origin { get; set; }
}
