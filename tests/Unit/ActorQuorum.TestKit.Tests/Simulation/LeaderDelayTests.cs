using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A new leader skips the wait before its work only if no other node can still be doing that work.</summary>
public sealed class LeaderDelayTests
{
    [Fact]
    public void A_restarted_founder_counts_the_members_in_its_log_before_they_are_committed()
    {
        var cluster = new SimulatedCluster(1, seed: 1);
        var founder = cluster.RunUntilLeader();
        founder.Actors!.View.MaxMemberCount.ShouldBe(1);
        SimulatedNode[] newcomers = [cluster.Add(), cluster.Add()];
        var change = cluster.Attach(founder, newcomers);
        foreach (var newcomer in newcomers) cluster.Join(newcomer);
        cluster.RunUntilEnded(change);
        cluster.RunUntilSettled();
        foreach (var node in cluster.Nodes) cluster.Crash(node);
        cluster.Restart(founder);
        cluster.RunFor(TimeSpan.FromSeconds(0.1));
        founder.Actors!.View.MaxMemberCount.ShouldBe(3);
    }

    [Fact]
    public void The_last_member_remembers_that_it_had_a_peer()
    {
        var cluster = new SimulatedCluster(2, seed: 1);
        var leader = cluster.RunUntilLeader();
        var last = cluster.Nodes.Single(node => node != leader);
        cluster.Detach(leader, leader);
        cluster.RunUntil(() => last.Actors!.View.Status.Members.Count == 1, "the leader is removed");
        last.Actors!.View.MaxMemberCount.ShouldBe(2);
    }
}
