using ActorQuorum.Duties.Members;

namespace ActorQuorum.Capabilities;

/// <summary>A node that can ask the other members for their status, even without a leader.</summary>
internal interface ISurveyNode
{
    /// <summary>Queries all reachable members and waits briefly for their replies.</summary>
    /// <exception cref="QuorumException">The node has stopped, or its actors did not answer in time.</exception>
    Task<ClusterSurvey> SurveyAsync(CancellationToken cancellationToken);
}
