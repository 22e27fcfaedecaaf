using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Elections;

/// <summary>Dissertation §3.10: a leader transfers its leadership to a follower with a complete log.</summary>
public sealed class TransferTests
{
    [Fact]
    public void Leadership_is_transferred_without_an_election_timeout()
    {
        var cluster = CoreCluster.Of(3);
        var old = cluster.Elect(1);
        old.Propose(1);
        cluster.Settle();
        var start = cluster.Now;
        old.Turn(HandOver.Instance);
        cluster.Settle();
        cluster.Now.ShouldBe(start);
        old.Role.ShouldBe(Role.Follower);
        var successor = cluster.Nodes.Single(n => n.Role == Role.Leader);
        successor.Term.ShouldBe(2);
        successor.RoleChanges.ShouldContain(c => c.Cause == RoleCause.HandedOver);
        successor.CommitIndex.ShouldBe(3);
    }

    [Fact]
    public void The_follower_with_the_longest_log_gets_the_missing_entries_and_takes_over()
    {
        var node = Candidates.SettledLeader(3);
        node.Propose(1);
        node.Propose(2);
        node.Sync();
        node.Receive(node.Peer(3).Acknowledges(1, 2));
        node.Cluster.Drop();
        node.Turn(HandOver.Instance);
        node.Cluster.Network.ShouldBeEmpty();
        node.Receive(node.Peer(3).Acknowledges(1, 3));
        node.Cluster.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(CoreCluster.Id(3));
        node.Receive(node.Peer(3).Acknowledges(1, 3));
        node.Cluster.Sent<TimeoutNow>().Count().ShouldBe(1);
    }

    [Fact]
    public void The_requested_successor_is_chosen_even_if_another_log_is_longer()
    {
        var node = Candidates.SettledLeader(3);
        node.Propose(1);
        node.Sync();
        node.Receive(node.Peer(3).Acknowledges(1, 2));
        node.Cluster.Drop();
        node.Turn(new HandOver(CoreCluster.Id(2)));
        node.Cluster.Sent<TimeoutNow>().ShouldBeEmpty();
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.Cluster.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(CoreCluster.Id(2));
    }

    [Fact]
    public void A_leader_refuses_proposals_during_a_transfer()
    {
        var node = Candidates.SettledLeader(3);
        node.Turn(HandOver.Instance);
        node.Propose(1);
        node.Refused.ShouldBe([1]);
        node.Core.Log.LastIndex.ShouldBe(1);
    }

    [Fact]
    public void A_transfer_is_abandoned_after_an_election_timeout()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Turn(HandOver.Instance);
        cluster.Drop(m => m is TimeoutNow).ShouldBe(1);
        cluster.Run(CoreCluster.Timeout + CoreCluster.TickTime);
        leader.Role.ShouldBe(Role.Leader);
        leader.Propose(1);
        leader.Accepted.Count.ShouldBe(1);
    }

    [Fact]
    public void The_successor_gets_votes_although_the_leader_is_active()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 1)[1];
        node.Receive(node.Peer(2).Beats(1));
        node.Cluster.Drop();
        node.Receive(node.Peer(3).AsksVote(2, isTransfer: true));
        node.Sync();
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
    }

    [Fact]
    public void A_successor_with_a_shorter_log_gets_no_votes()
    {
        var node = CoreCluster.Of(3, _ => [1], _ => 1)[1];
        node.Receive(node.Peer(3).AsksVote(2, isTransfer: true));
        node.Sync();
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
    }

    [Fact]
    public void Only_the_current_leader_can_ask_a_node_to_start_an_election()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 2)[1];
        node.Receive(node.Peer(2).HandsOver(2));
        node.Role.ShouldBe(Role.Follower, "no leader is known");
        node.Receive(node.Peer(2).Beats(2));
        node.Receive(node.Peer(3).HandsOver(2));
        node.Receive(node.Peer(2).HandsOver(1));
        node.Receive(node.Peer(2).HandsOver(3));
        node.Role.ShouldBe(Role.Follower);
        node.Receive(node.Peer(2).HandsOver(2));
        node.Role.ShouldBe(Role.Candidate);
        node.Term.ShouldBe(3);
    }

    [Fact]
    public void Silent_followers_and_those_that_cannot_vote_are_not_chosen()
    {
        var node = Candidates.SettledLeader(3);
        node.Receive(node.Peer(2).Confirms(1, 0, canVote: false));
        node.Cluster.Now += CoreCluster.Timeout;
        node.Turn(HandOver.Instance);
        node.Cluster.Sent<TimeoutNow>().ShouldBeEmpty();
        node.Propose(1);
        node.Accepted.Count.ShouldBe(1, "no transfer was started");
    }
}
