using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A new leader that cannot serve yet, because it is still applying old entries, gives way to a member that can.</summary>
public sealed class ReplayingLeaderTests
{
    private static readonly TimeSpan s_slowFlush = TimeSpan.FromMinutes(1);

    [Fact]
    public void The_leadership_moves_to_a_member_that_has_applied_the_log()
    {
        var (cluster, behind) = ElectMemberWithBacklog(areAllSlow: false);

        cluster.RunUntil(() => cluster.Leader is { } leader && leader != behind, "another member leads", withinSeconds: 3);

        var put = cluster.Put(cluster.RunUntilLeader(), "key", "value");
        cluster.RunUntilEnded(put);
        put.Error.ShouldBeNull();
    }

    [Fact]
    public void The_leader_stays_if_all_members_have_a_backlog()
    {
        var (cluster, behind) = ElectMemberWithBacklog(areAllSlow: true);
        var term = behind.Term;

        cluster.RunFor(TimeSpan.FromSeconds(10));

        cluster.Nodes.ShouldAllBe(node => node.Term == term);
    }

    /// <summary>A member stops applying while too many large values are waiting for its slow disk.</summary>
    private static (SimulatedCluster Cluster, SimulatedNode Behind) ElectMemberWithBacklog(bool areAllSlow)
    {
        var cluster = new SimulatedCluster(3, seed: 1, node => node with { Log = node.Log with { ValueBatchBytes = 1000 } });
        var leader = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        var behind = cluster.Nodes.First(node => node != leader);
        foreach (var node in areAllSlow ? cluster.Nodes : [behind]) node.Machine.MaintenanceLatency = new(s_slowFlush, 2 * s_slowFlush);
        for (var i = 0; i < 200; i++) cluster.Put(leader, $"{i}", new('v', 2000));
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Put(leader, "last", "value");
        cluster.RunFor(TimeSpan.FromSeconds(0.1));
        behind.AppliedIndex.ShouldBeLessThan(behind.CommitIndex);

        leader.Actors!.HandOver(behind.Id);
        cluster.RunUntil(() => cluster.Leader == behind, "the member with the backlog leads");
        return (cluster, behind);
    }
}
