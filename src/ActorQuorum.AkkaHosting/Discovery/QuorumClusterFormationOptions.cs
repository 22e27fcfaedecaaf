namespace ActorQuorum.AkkaHosting;

/// <summary>Options for an Akka.Cluster that forms itself through the quorum.</summary>
public sealed class QuorumClusterFormationOptions
{
    /// <summary>
    /// How long a member's key remains after the member crashes or loses the quorum (<c>akka.cluster.quorum-formation.time-to-live</c>).
    /// A member without the quorum downs itself after two thirds of this time. After all members have crashed, a new cluster waits for
    /// their keys to expire. Must be between 2 seconds and 1 day. The default is 30 seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(30);
}
