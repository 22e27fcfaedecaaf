namespace ActorQuorum;

/// <content>What the quorum singletons of ActorQuorum.AkkaHosting need from a node.</content>
public sealed partial class QuorumNode
{
    /// <summary>How long the next leader waits after its election before it starts its work. Zero if there is no other member.</summary>
    internal TimeSpan SuccessorWorkDelay => GetLeaderWorkDelay();
}
