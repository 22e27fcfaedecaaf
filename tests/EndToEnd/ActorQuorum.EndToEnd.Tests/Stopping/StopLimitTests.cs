using ActorQuorum.Cli.Clusters;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Node;
using ActorQuorum.Server.Http;

namespace ActorQuorum.EndToEnd.Tests.Stopping;

public sealed class StopLimitTests
{
    [Fact]
    public void A_local_cluster_kills_no_node_that_stops_within_its_limits() => ProcessCluster.StopTimeout.ShouldBeGreaterThan(
        CallDrain.Timeout + DrainWait.GetTransferTimeout(TimeSpan.FromHours(1)) + QuorumNode.DrainTimeout
        + NodeProcess.ScriptNoticeDelay + NodeProcess.StopTimeout);
}
