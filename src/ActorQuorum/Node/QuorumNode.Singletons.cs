namespace ActorQuorum;

/// <content>Support for the quorum singletons of ActorQuorum.AkkaHosting.</content>
public sealed partial class QuorumNode
{
    /// <summary>How long the next leader waits after its election before it starts its work. Zero if there is no other member.</summary>
    internal TimeSpan SuccessorWorkDelay => GetLeaderWorkDelay();
}
