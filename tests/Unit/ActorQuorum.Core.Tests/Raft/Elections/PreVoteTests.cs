using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Elections;

/// <summary>Dissertation §9.6 (pre-vote) and §6.2 (stickiness).</summary>
[Trait("Row", "CO-1")]
public sealed class PreVoteTests
{
    [Fact]
    public void An_isolated_node_does_not_raise_its_term()
    {
        var cluster = CoreCluster.Of(3);
        cluster.Elect(1);
        cluster.Isolate(cluster[3]);
        cluster.Run(TimeSpan.FromSeconds(10));
        cluster[3].Role.ShouldNotBe(Role.Leader);
        cluster[3].Term.ShouldBe(1);
        cluster[3].State.Term.ShouldBe(1);
    }

    [Fact]
    public void A_reconnected_node_follows_without_an_election()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        cluster.Isolate(cluster[3]);
        cluster.Run(TimeSpan.FromSeconds(3));
        leader.Propose(1);
        cluster.Settle();
        cluster.Reconnect(cluster[3]);
        cluster.Run(TimeSpan.FromSeconds(2));
        leader.Role.ShouldBe(Role.Leader);
        leader.Term.ShouldBe(1);
        cluster[3].Core.Leader.ShouldBe(leader.Id);
        cluster[3].CommitIndex.ShouldBe(leader.CommitIndex);
    }

    [Fact]
    public void A_node_that_missed_an_election_follows_the_new_leader()
    {
        var cluster = CoreCluster.Of(3);
        cluster.Elect(3);
        cluster.Isolate(cluster[3]);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader && n.Term > 1));
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[3].Role.ShouldNotBe(Role.Leader);
        cluster.Reconnect(cluster[3]);
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[3].Core.Leader.ShouldBe(cluster.Nodes.Single(n => n.Role == Role.Leader).Id);
    }

    [Fact]
    public void A_pre_vote_changes_neither_term_nor_vote()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).AsksPreVote(4));
        node.Receive(node.Peer(3).AsksPreVote(4));
        node.Disk.ShouldBeEmpty();
        node.Term.ShouldBe(0);
        node.Core.Vote.IsNone.ShouldBeTrue();
        node.Cluster.Sent<RequestVoteReply>().Count(r => r is { IsGranted: true, IsPreVote: true, RequestTerm: 4 }).ShouldBe(2);
    }

    [Fact]
    public void A_pre_candidate_requests_pre_votes_without_a_new_term()
    {
        var node = CoreCluster.Of(3, _ => [1, 2], _ => 4)[1];
        Candidates.MakePreCandidate(node);
        node.Disk.ShouldBeEmpty();
        node.Term.ShouldBe(4);
        node.Peer(2).Take<RequestVote>().ShouldBe(
            new RequestVote(0, node.Id, CoreCluster.Id(2), 4, CoreCluster.GetIncarnation(1), 2, 2, true, false));
    }

    [Fact]
    public void A_pre_candidate_without_a_quorum_never_starts_an_election()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakePreCandidate(node);
        node.Cluster.Drop();
        node.Cluster.Advance(CoreCluster.Timeout * 3, node);
        node.Peer(2).Take().OfType<RequestVote>().ShouldAllBe(r => r.IsPreVote);
        node.Term.ShouldBe(0);
    }

    [Fact]
    public void Pre_votes_and_votes_are_counted_separately()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakePreCandidate(node);
        node.Receive(node.Peer(2).Votes(0));
        node.Role.ShouldBe(Role.PreCandidate);
        node.Receive(node.Peer(2).Votes(0, isPreVote: true));
        node.Role.ShouldBe(Role.Candidate);
        node.Sync();
        node.Receive(node.Peer(3).Votes(1, isPreVote: true));
        node.Role.ShouldBe(Role.Candidate);
    }

    [Fact]
    public void A_node_with_an_active_leader_refuses_to_vote_and_keeps_its_term()
    {
        foreach (var isPreVote in new[] { true, false })
        {
            var node = CoreCluster.Of(3, _ => [], _ => 4)[1];
            node.Receive(node.Peer(2).Beats(4));
            node.Cluster.Drop();
            node.Receive(node.Peer(3).AsksVote(9, 7, 4, isPreVote));
            var reply = node.Peer(3).Take<RequestVoteReply>();
            reply.IsGranted.ShouldBeFalse();
            reply.Term.ShouldBe(4);
            node.Core.Leader.ShouldBe(CoreCluster.Id(2));
        }
    }

    [Fact]
    public void A_leader_with_a_quorum_refuses_to_vote()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        node.Receive(node.Peer(3).AsksVote(9, 7, 4));
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
        node.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void A_node_grants_a_vote_after_its_leader_was_silent_for_a_timeout()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 4)[1];
        node.Receive(node.Peer(2).Beats(4));
        node.Cluster.Now += CoreCluster.Timeout - TimeSpan.FromTicks(1);
        node.Receive(node.Peer(3).AsksPreVote(4));
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
        node.Cluster.Now += TimeSpan.FromTicks(1);
        node.Receive(node.Peer(3).AsksPreVote(4));
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
    }

    [Fact]
    public void A_pre_candidate_grants_pre_votes_to_others()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 4)[1];
        node.Receive(node.Peer(2).Beats(4));
        Candidates.MakePreCandidate(node);
        node.Cluster.Drop();
        node.Receive(node.Peer(3).AsksPreVote(4));
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
    }

    [Fact]
    public void No_other_candidate_gets_a_vote_in_a_term_with_a_leader()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 4)[1];
        node.Receive(node.Peer(2).Beats(4));
        node.Cluster.Drop();
        node.Cluster.Now += CoreCluster.Timeout * 3;
        node.Receive(node.Peer(3).AsksVote(4));
        node.Sync();
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
    }

    [Fact]
    public void Each_message_from_an_old_term_is_answered_with_the_new_term()
    {
        var node = CoreCluster.Of(3, _ => [1], _ => 7)[1];
        Func<Peer, RaftMessage>[] staleMessages =
            [p => p.Beats(3), p => p.Appends(3, 0, 0, []), p => p.AsksVote(3), p => p.AsksPreVote(3)];
        foreach (var message in staleMessages)
        {
            node.Receive(message(node.Peer(3)));
            node.Peer(3).Take().ShouldHaveSingleItem().Term.ShouldBe(7);
        }
    }

    [Fact]
    public void A_leader_learns_a_higher_term_from_a_reply_and_a_new_election_follows()
    {
        var cluster = CoreCluster.Of(3, _ => [], n => n == 3 ? 8 : 0);
        var leader = cluster[1];
        cluster.Isolate(cluster[3]);
        cluster.Elect(1);
        cluster.Reconnect(cluster[3]);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader && n.Term > 8));
        cluster.Run(CoreCluster.Heartbeat * 2);
        cluster.Nodes.ShouldAllBe(n => !n.Core.Leader.IsNone && n.Term == cluster[3].Term);
        leader.RoleChanges.ShouldContain(c => c.Cause == RoleCause.HigherTerm);
    }
}
