using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Cluster;

internal static class SimulatedRequests
{
    /// <summary>Runs until the request has ended, and returns its error.</summary>
    public static QuorumError? RunToCompletion(this SimulatedCluster cluster, SimulatedRequest request)
    {
        cluster.RunUntilEnded(request);
        return request.Error;
    }
}
