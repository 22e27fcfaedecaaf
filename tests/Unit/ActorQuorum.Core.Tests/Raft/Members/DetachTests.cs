using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.Core.Tests.Raft.Members;

/// <summary>Raft §6, dissertation §4.2.2 and §4.2.3: a leader can remove itself, and removed members cause no disruption.</summary>
[Trait("Row", "CO-3")]
public sealed class DetachTests
{
    [Fact]
    public void A_leader_that_is_being_detached_first_transfers_its_leadership()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Change(7, Detach(1));
        cluster.Run(TimeSpan.FromSeconds(1));
        leader.Role.ShouldBe(Role.Follower);
        leader.ChangesRefused.ShouldHaveSingleItem().Refusal.ShouldBe(MembershipRejection.NotLeader);
        var next = cluster.Nodes.Single(n => n.Role == Role.Leader);
        next.Term.ShouldBe(2);
        GetVoters(next).ShouldBe([1, 2, 3]);
        next.Change(8, Detach(1));
        cluster.Settle();
        GetVoters(next).ShouldBe([2, 3]);
        next.Term.ShouldBe(2, "the cluster always had a leader");
    }

    [Fact]
    public void A_leader_without_a_successor_detaches_itself_and_then_steps_down()
    {
        var node = LeaderThatRemovesItself();
        node.Core.Membership.IsJoint.ShouldBeTrue();
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 2), node.Peer(3).Acknowledges(1, 2));
        GetVoters(node).ShouldBe([2, 3]);
        node.Sync();
        node.Role.ShouldBe(Role.Leader, "it remains the leader of a configuration that excludes it");
        node.Receive(node.Peer(2).Acknowledges(1, 3));
        node.CommitIndex.ShouldBe(2, "its own log does not count");
        node.Role.ShouldBe(Role.Leader);
        node.Cluster.Drop();
        node.Receive(node.Peer(3).Acknowledges(1, 3));
        node.CommitIndex.ShouldBe(3);
        node.ChangesDone.ShouldHaveSingleItem().RequestId.ShouldBe(7);
        node.Role.ShouldBe(Role.Follower);
        node.RoleChanges[^1].Cause.ShouldBe(RoleCause.Detached);
        node.Cluster.Sent<TimeoutNow>().ShouldHaveSingleItem();
        node.Cluster.Sent<Heartbeat>(h => h.CommitIndex == 3).Select(h => h.To).ShouldContain(CoreCluster.Id(3));
    }

    [Fact]
    public void A_detached_leader_never_starts_an_election()
    {
        var node = LeaderThatRemovesItself();
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 2), node.Peer(3).Acknowledges(1, 2));
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 3), node.Peer(3).Acknowledges(1, 3));
        node.Cluster.Drop();
        node.Cluster.Advance(TimeSpan.FromSeconds(3), node);
        node.Role.ShouldBe(Role.Follower);
        node.Cluster.Network.ShouldBeEmpty();
    }

    [Fact]
    public void A_detached_member_learns_of_its_removal_and_stays_quiet()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Change(7, Detach(3));
        cluster.Settle();
        var removed = cluster[3];
        removed.CommitIndex.ShouldBe(leader.CommitIndex, "it has the committed entry that detached it");
        GetVoters(removed).ShouldBe([1, 2]);
        leader.Configurations[^1].Departing.ShouldBeEmpty();
        cluster.Run(TimeSpan.FromSeconds(3));
        removed.RoleChanges.ShouldAllBe(c => c.To == Role.Follower);
        leader.Term.ShouldBe(1);
    }

    [Fact]
    public void A_detached_member_that_is_unaware_of_its_removal_causes_no_election()
    {
        var cluster = CoreCluster.Of(4);
        var leader = cluster.Elect(1);
        cluster.Isolate(cluster[4]);
        leader.Change(7, Detach(4));
        cluster.Settle();
        leader.Configurations[^1].Departing.ShouldHaveSingleItem().Id.ShouldBe(CoreCluster.Id(4));
        cluster.Run(TimeSpan.FromSeconds(5));
        leader.Configurations[^1].Departing.ShouldBeEmpty("the leader stops sending to it after a while");
        cluster.Reconnect(cluster[4]);
        cluster.Run(TimeSpan.FromSeconds(5));
        cluster[4].RoleChanges.ShouldContain(c => c.To == Role.PreCandidate);
        cluster[4].Term.ShouldBe(1);
        leader.Role.ShouldBe(Role.Leader);
        leader.Term.ShouldBe(1);
    }

    [Fact]
    public void The_higher_term_of_a_detached_member_does_not_depose_the_leader()
    {
        var node = Candidates.SettledLeader(3);
        node.Receive(node.Peer(2).Confirms(1, 0), node.Peer(3).Confirms(1, 0));
        node.Change(7, Detach(3));
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        GetVoters(node).ShouldBe([1, 2]);
        node.Receive(node.Peer(3).Votes(9, isGranted: false, requestTerm: 1));
        (node.Role, node.Term).ShouldBe((Role.Leader, 1), "a late reply to a request for its vote is ignored");
        node.Receive(node.Peer(3).Confirms(9, 0), node.Peer(3).AsksVote(9, 9, 9), node.Peer(3).Acknowledges(9, 0));
        node.Role.ShouldBe(Role.Leader);
        node.Term.ShouldBe(1);
    }

    [Fact]
    public void The_higher_term_of_a_learner_deposes_the_leader()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Change(7, Learn(4));
        cluster.Settle();
        leader.Receive((leader.Peer(4) with { Incarnation = 4000 }).Confirms(9, 0));
        leader.Term.ShouldBe(9);
    }

    /// <summary>The chosen successor replies to heartbeats but never takes over, so the handover times out.</summary>
    private static CoreNode LeaderThatRemovesItself()
    {
        var node = Candidates.SettledLeader(3);
        node.Receive(node.Peer(2).Confirms(1, 0), node.Peer(3).Confirms(1, 0));
        node.Change(7, Detach(1));
        node.Core.Membership.IsJoint.ShouldBeFalse("it waits for its successor");
        node.Propose(8);
        node.Refused.ShouldContain(8);
        for (var beat = 0; beat < 7; beat++)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            node.Receive(node.Peer(2).Confirms(1, 0), node.Peer(3).Confirms(1, 0));
        }

        return node;
    }
}
