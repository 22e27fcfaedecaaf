using ActorQuorum;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Events;
using Akka.TestKit.Xunit2;
using Xunit;

namespace PartitionTests;

public class LostLeaderTests : TestKit
{
    [Fact]
    public void The_majority_elects_another_leader()
    {
        var cluster = SimulatedCluster.Load("cluster.conf", seed: 42);
        var leader = cluster.RunUntilLeader();
        var probe = CreateTestProbe();
        cluster.Subscribe<RoleChange>(probe, change => change.To == Role.Leader);

        cluster.Isolate(leader);
        cluster.RunFor(TimeSpan.FromSeconds(5));   // virtual time

        probe.ExpectMsg<RoleChange>(change => change.Node != leader.Name);
    }
}
