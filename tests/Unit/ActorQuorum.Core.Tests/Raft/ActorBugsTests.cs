using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft;

/// <summary>Guards against bugs that are known from other actor-based Raft implementations.</summary>
[Trait("Row", "Actor bugs")]
public sealed class ActorBugsTests
{
    [Fact]
    public void Two_votes_from_one_follower_count_once()
    {
        var node = CoreCluster.Of(5)[1];
        Candidates.MakeCandidate(node);
        node.Sync();
        for (var i = 0; i < 3; i++) node.Receive(node.Peer(2).Votes(1));
        node.Role.ShouldBe(Role.Candidate);
    }

    [Fact]
    public void Two_pre_votes_from_one_follower_count_once()
    {
        var node = CoreCluster.Of(5)[1];
        Candidates.MakePreCandidate(node);
        for (var i = 0; i < 3; i++) node.Receive(node.Peer(2).Votes(0, isPreVote: true));
        node.Role.ShouldBe(Role.PreCandidate);
    }

    [Fact]
    public void A_candidate_does_not_ignore_the_term_of_a_vote()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 4)[1];
        Candidates.MakeCandidate(node);
        node.Sync();
        node.Receive(node.Peer(2).Votes(4));
        node.Receive(node.Peer(3).Votes(4, requestTerm: 3));
        node.Receive(node.Peer(3).Votes(5, requestTerm: 4));
        node.Role.ShouldBe(Role.Candidate, "votes from earlier terms do not count");
        node.Receive(node.Peer(2).Votes(6, isGranted: false, requestTerm: 5));
        node.Role.ShouldBe(Role.Follower);
        node.Term.ShouldBe(6);
    }

    [Fact]
    public void A_node_stops_when_it_sees_two_leaders_in_one_term()
    {
        var follower = CoreCluster.Of(3, _ => [], _ => 4)[1];
        follower.Receive(follower.Peer(2).Beats(4));
        Should.Throw<InvariantViolationException>(() => follower.Receive(follower.Peer(3).Beats(4))).Message.ShouldContain("two leaders");

        var leader = CoreCluster.Of(3)[1];
        Candidates.MakeLeader(leader);
        Should.Throw<InvariantViolationException>(() => leader.Receive(leader.Peer(3).Appends(1, 0, 0, [])))
            .Message.ShouldContain("two leaders");
    }

    [Fact]
    public void Two_candidates_in_the_same_term_cannot_both_win()
    {
        var cluster = CoreCluster.Of(3);
        Candidates.MakeCandidate(cluster[1]);
        Candidates.MakeCandidate(cluster[2]);
        cluster.Nodes.Count(n => n.Role == Role.Candidate && n.Term == 1).ShouldBe(2);
        cluster.Settle();
        cluster.Nodes.Count(n => n.Role == Role.Leader).ShouldBeLessThanOrEqualTo(1);
    }

    [Fact]
    public void A_node_sends_no_message_to_itself()
    {
        var cluster = CoreCluster.Of(3);
        var toSelf = 0;
        cluster.OnTurnEnded = _ => toSelf += cluster.Network.Count(m => m.From == m.To);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader));
        cluster.Nodes.Single(n => n.Role == Role.Leader).Propose(1);
        cluster.Run(TimeSpan.FromSeconds(1));
        toSelf.ShouldBe(0);
    }

    [Fact]
    public void A_self_vote_that_becomes_durable_late_does_not_count_in_another_term()
    {
        var node = CoreCluster.Of(2)[1];
        Candidates.MakeCandidate(node);
        var late = node.WriteOne();
        node.Receive(node.Peer(2).Votes(5, isGranted: false, requestTerm: 1));
        node.Role.ShouldBe(Role.Follower);
        node.Turn(late);
        node.Role.ShouldBe(Role.Follower);
        node.Core.Vote.IsNone.ShouldBeTrue();
    }

    [Fact]
    public void A_vote_is_not_forgotten_when_stepping_down_within_the_term()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeCandidate(node);
        node.Sync();
        node.Receive(node.Peer(2).Votes(1, isGranted: false));
        node.Receive(node.Peer(3).Votes(1, isGranted: false));
        node.Role.ShouldBe(Role.Follower);
        node.Receive(node.Peer(3).AsksVote(1, 5, 1));
        node.Sync();
        node.Peer(3).Take().OfType<RequestVoteReply>().ShouldAllBe(r => !r.IsGranted);
        node.State.Vote.ShouldBe(node.Id);
    }

    [Fact]
    public void A_leader_that_lost_its_quorum_does_not_forget_its_vote()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeLeader(node);
        node.Cluster.Advance(CoreCluster.Timeout + CoreCluster.TickTime, node);
        node.Role.ShouldBe(Role.Follower);
        node.Receive(node.Peer(3).AsksVote(1, 5, 1));
        node.Sync();
        node.Peer(3).Take().OfType<RequestVoteReply>().ShouldAllBe(r => !r.IsGranted);
    }

    [Fact]
    public void A_proposal_in_the_same_turn_as_the_winning_vote_is_replicated()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeCandidate(node);
        node.Sync();
        node.Cluster.Drop();
        node.Turn(new Received(node.Peer(2).Votes(1)), new Propose(1, Logs.Payload(1)), new Propose(2, Logs.Payload(2)));
        node.Accepted.Count.ShouldBe(2);
        foreach (var number in new[] { 2, 3 })
        {
            var append = node.Peer(number).Take<AppendEntries>();
            append.PreviousIndex.ShouldBe(0);
            append.Entries.Length.ShouldBe(3);
        }
    }
}
