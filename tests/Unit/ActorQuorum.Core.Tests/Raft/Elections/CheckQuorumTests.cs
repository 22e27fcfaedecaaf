using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Elections;

/// <summary>Dissertation §6.2: a leader steps down if no quorum answers for an election timeout.</summary>
[Trait("Row", "RN-3")]
public sealed class CheckQuorumTests
{
    [Fact]
    public void An_isolated_leader_steps_down_without_a_new_term()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        cluster.Isolate(leader);
        cluster.RunUntil(() => leader.Role != Role.Leader, CoreCluster.Timeout * 2);
        leader.RoleChanges.ShouldContain(c => c.Cause == RoleCause.QuorumLost);
        leader.Term.ShouldBe(1);
    }

    [Fact]
    public void A_leader_with_exactly_a_quorum_remains_leader()
    {
        var cluster = CoreCluster.Of(5);
        var leader = cluster.Elect(1);
        cluster.Isolate(cluster[4]);
        cluster.Isolate(cluster[5]);
        cluster.Run(TimeSpan.FromSeconds(5));
        leader.Role.ShouldBe(Role.Leader);
        leader.Term.ShouldBe(1);
    }

    [Fact]
    public void Two_of_four_members_are_not_a_quorum()
    {
        var cluster = CoreCluster.Of(4);
        var leader = cluster.Elect(1);
        cluster.Isolate(cluster[3]);
        cluster.Isolate(cluster[4]);
        cluster.Run(TimeSpan.FromSeconds(2));
        leader.Role.ShouldNotBe(Role.Leader);
    }

    [Fact]
    public void A_leader_that_steps_down_rejects_pending_reads_and_new_proposals()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        cluster.Isolate(leader);
        leader.Read(1);
        leader.Read(2);
        cluster.RunUntil(() => leader.Role != Role.Leader, CoreCluster.Timeout * 2);
        leader.Propose(3);
        leader.Refused.ShouldBe([2, 1, 3], ignoreOrder: true);
        leader.Reads.ShouldBeEmpty();
    }

    [Fact]
    public void Followers_that_cannot_vote_do_not_count_towards_the_quorum()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        for (var beat = 0; beat < 20; beat++)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            foreach (var number in new[] { 2, 3 }) node.Receive(node.Peer(number).Confirms(1, 1, canVote: false));
        }

        node.Role.ShouldNotBe(Role.Leader);
    }
}
