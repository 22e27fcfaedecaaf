namespace ActorQuorum.AkkaHosting;

/// <summary>Options for an Akka.Cluster that forms itself through ActorQuorum.</summary>
public sealed class QuorumClusterFormationOptions
{
    /// <summary>
    /// How long a member's key remains after the member crashes or loses its connection to ActorQuorum
    /// (<c>akka.cluster.quorum-formation.time-to-live</c>). A member that cannot renew its key downs itself after two thirds of this time.
    /// After all members have crashed, a new Akka.Cluster waits for their keys to expire. Must be between 2 seconds and 1 day. The default
    /// is 30 seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(30);
}
