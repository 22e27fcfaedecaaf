using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Elections;

/// <summary>A message is only sent after its term, and the vote in that term, are durable.</summary>
[Trait("Row", "RN-1")]
public sealed class VoteDurabilityTests
{
    [Fact]
    public void A_vote_is_sent_after_it_is_durable()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).AsksVote(5));
        node.Cluster.Network.ShouldBeEmpty();
        node.WriteOne();
        node.State.Vote.ShouldBe(CoreCluster.Id(2));
        node.Peer(2).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
    }

    [Fact]
    public void A_candidate_requests_votes_after_its_term_and_own_vote_are_durable()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakePreCandidate(node);
        node.Cluster.Drop();
        node.Receive(node.Peer(2).Votes(0, isPreVote: true));
        node.Role.ShouldBe(Role.Candidate);
        node.Cluster.Network.ShouldBeEmpty();
        node.WriteOne();
        node.State.Term.ShouldBe(1);
        node.State.Vote.ShouldBe(node.Id);
        node.Cluster.Sent<RequestVote>(r => r is { IsPreVote: false, Term: 1 }).Count().ShouldBe(2);
    }

    [Fact]
    public void A_candidates_own_vote_counts_after_it_is_durable()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeCandidate(node);
        var done = node.WriteOne();
        node.Receive(node.Peer(2).Votes(1));
        node.Role.ShouldBe(Role.Candidate, "its own vote is not yet known to be durable");
        node.Turn(done);
        node.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void An_acknowledgement_of_an_earlier_write_does_not_make_the_vote_durable()
    {
        var node = CoreCluster.Of(1)[1];
        node.Cluster.AdvanceToDeadline(node);
        node.Role.ShouldBe(Role.Candidate);
        node.Turn(new Persisted(0, 0, 0));
        node.Role.ShouldBe(Role.Candidate);
        node.SyncOne();
        node.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void All_messages_with_a_new_term_wait_for_the_disk()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).Beats(5));
        node.Receive(node.Peer(3).AsksPreVote(5));
        node.Receive(node.Peer(3).Appends(4, 0, 0, []));
        node.Receive(node.Peer(2).Appends(5, 0, 0, []));
        node.Cluster.Network.ShouldBeEmpty();
        node.Sync();
        node.Cluster.Network.Count.ShouldBe(4);
        node.Cluster.Network.ShouldAllBe(m => m.Term == 5);
    }

    [Fact]
    public void Replies_are_sent_immediately_when_the_term_is_durable()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).Beats(5));
        node.Sync();
        node.Cluster.Drop();
        node.Receive(node.Peer(2).Beats(5, round: 2));
        node.Peer(2).Take<HeartbeatReply>().Round.ShouldBe(2);
        node.Disk.ShouldBeEmpty();
    }

    [Fact]
    public void A_heartbeat_is_answered_while_entries_wait_for_the_disk()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 5)[1];
        node.Receive(node.Peer(2).Appends(5, 0, 0, [5]));
        node.Receive(node.Peer(2).Beats(5));
        node.Cluster.Network.ShouldHaveSingleItem().ShouldBeOfType<HeartbeatReply>();
    }

    [Fact]
    public void A_vote_that_was_lost_in_a_crash_was_never_sent()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).AsksVote(5));
        node = node.Restart();
        node.Term.ShouldBe(0);
        node.Cluster.Network.ShouldBeEmpty();
        node.Receive(node.Peer(3).AsksVote(5));
        node.Sync();
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
    }

    [Fact]
    public void A_single_node_whose_disk_is_slower_than_the_timeout_still_leads()
    {
        var node = CoreCluster.Of(1)[1];
        for (var sync = 0; sync < 10 && node.Role != Role.Leader; sync++)
        {
            node.Cluster.Advance(CoreCluster.Timeout * 3, node);
            if (node.Disk.Count > 0) node.SyncOne();
        }

        node.Role.ShouldBe(Role.Leader);
        node.Term.ShouldBe(1, "no new term starts until the current one is durable");
    }

    [Fact]
    public void The_timeout_of_a_candidate_starts_when_its_requests_are_sent()
    {
        var cluster = CoreCluster.Of(3);
        var node = cluster[1];
        Candidates.MakeCandidate(node);
        cluster.Advance(CoreCluster.Timeout * 5, node);
        node.SyncOne();
        cluster.Advance(CoreCluster.Timeout / 2, node);
        node.Receive(node.Peer(2).Votes(1));
        node.Role.ShouldBe(Role.Leader);
    }
}
