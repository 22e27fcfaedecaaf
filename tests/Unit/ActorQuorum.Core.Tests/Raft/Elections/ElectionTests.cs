using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Elections;

/// <summary>Raft §5.1, §5.2.</summary>
[Trait("Row", "RP-9")]
public sealed class ElectionTests
{
    [Fact]
    public void A_node_starts_as_a_follower_without_a_leader()
    {
        var node = CoreCluster.Of(3)[1];
        node.Role.ShouldBe(Role.Follower);
        node.Core.Leader.IsNone.ShouldBeTrue();
    }

    [Fact]
    public void One_of_three_nodes_is_elected_and_all_follow_it()
    {
        var cluster = CoreCluster.Of(3);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader));
        cluster.Run(CoreCluster.Heartbeat * 2);
        var leader = cluster.Nodes.Single(n => n.Role == Role.Leader);
        cluster.Nodes.ShouldAllBe(n => n.Core.Leader == leader.Id && n.Term == leader.Term);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    public void A_candidate_wins_as_soon_as_it_has_a_majority(int members, int quorum)
    {
        var cluster = CoreCluster.Of(members);
        var node = cluster[1];
        Candidates.MakeCandidate(node);
        node.SyncOne();
        for (var votes = 1; votes < members; votes++)
        {
            node.Role.ShouldBe(votes < quorum ? Role.Candidate : Role.Leader, $"{votes} votes of {members}");
            node.Receive(node.Peer(votes + 1).Votes(node.Term));
        }

        node.Role.ShouldBe(Role.Leader);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    public void A_quorum_is_a_majority_of_all_members(int members, int quorum)
    {
        var membership = new Membership(CoreCluster.View(members));
        for (var holding = 0; holding <= members; holding++)
        {
            var count = (ulong)holding;
            membership.IsQuorum(id => id.Value <= count).ShouldBe(holding >= quorum);
            membership.GetQuorumIndex(id => id.Value <= count ? 7 : 3).ShouldBe(holding >= quorum ? 7 : 3);
        }
    }

    [Fact]
    [Trait("Row", "RN-9")]
    public void A_single_node_becomes_leader_and_commits_alone()
    {
        var cluster = CoreCluster.Of(1);
        cluster.RunUntil(() => cluster[1].Role == Role.Leader);
        cluster[1].Propose(1);
        cluster[1].CommitIndex.ShouldBe(1);
        cluster.Settle();
        cluster[1].CommitIndex.ShouldBe(2);
        cluster[1].Applied.Count.ShouldBe(2);
    }

    [Fact]
    public void A_node_votes_once_per_term()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).AsksVote(5));
        node.Receive(node.Peer(3).AsksVote(5));
        node.Sync();
        node.Peer(2).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
        node.Core.Vote.ShouldBe(CoreCluster.Id(2));
    }

    [Fact]
    public void A_repeated_request_from_the_same_candidate_gets_the_same_answer()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).AsksVote(5));
        node.Receive(node.Peer(2).AsksVote(5));
        node.Sync();
        node.Peer(2).Take().OfType<RequestVoteReply>().ShouldAllBe(r => r.IsGranted);
    }

    [Fact]
    public void A_vote_does_not_block_the_next_term()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).AsksVote(5));
        node.Receive(node.Peer(3).AsksVote(6));
        node.Sync();
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
        node.State.ShouldBe(node.State with { Term = 6, Vote = CoreCluster.Id(3) });
    }

    [Fact]
    public void A_vote_survives_a_restart()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).AsksVote(5));
        node.Sync();
        node.Cluster.Drop();
        node = node.Restart();
        node.Receive(node.Peer(3).AsksVote(5));
        node.Sync();
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
        node.Core.Vote.ShouldBe(CoreCluster.Id(2));
    }

    [Fact]
    public void A_vote_request_from_an_old_term_is_refused_with_the_current_term()
    {
        var node = CoreCluster.Of(3, _ => [1], _ => 7)[1];
        node.Receive(node.Peer(2).AsksVote(6, 9, 6));
        var reply = node.Peer(2).Take<RequestVoteReply>();
        reply.IsGranted.ShouldBeFalse();
        reply.Term.ShouldBe(7);
        reply.RequestTerm.ShouldBe(6);
    }

    // §5.4.1: the voter's log ends with entry 4 of term 3.
    [Theory]
    [InlineData(3, 4, true, "the same log")]
    [InlineData(3, 5, true, "same last term, longer")]
    [InlineData(3, 3, false, "same last term, shorter")]
    [InlineData(4, 1, true, "later last term, shorter")]
    [InlineData(4, 9, true, "later last term, longer")]
    [InlineData(2, 9, false, "earlier last term, longer")]
    [InlineData(2, 1, false, "earlier last term, shorter")]
    public void Only_a_candidate_with_an_up_to_date_log_gets_the_vote(long lastTerm, long lastIndex, bool isGranted, string scenario)
    {
        foreach (var isPreVote in new[] { false, true })
        {
            var node = CoreCluster.Of(3, _ => [1, 1, 2, 3])[1];
            node.Receive(node.Peer(2).AsksVote(9, lastIndex, lastTerm, isPreVote));
            node.Sync();
            node.Peer(2).Take<RequestVoteReply>().IsGranted.ShouldBe(isGranted, scenario);
        }
    }

    [Fact]
    public void A_refusal_does_not_count_as_a_vote()
    {
        var cluster = CoreCluster.Of(5);
        var node = cluster[1];
        Candidates.MakeCandidate(node);
        node.Sync();
        node.Receive(node.Peer(2).Votes(1), node.Peer(3).Votes(1, isGranted: false));
        node.Role.ShouldBe(Role.Candidate);
        node.Receive(node.Peer(4).Votes(1, isGranted: false));
        node.Role.ShouldBe(Role.Candidate, "only two of five have refused, so the candidate can still win");
        node.Receive(node.Peer(5).Votes(1, isGranted: false));
        node.Role.ShouldBe(Role.Follower);
        node.RoleChanges[^1].Cause.ShouldBe(RoleCause.ElectionLost);
    }

    [Fact]
    public void A_message_with_a_higher_term_makes_any_node_a_follower()
    {
        foreach (var make in new Action<CoreNode>[] { _ => { }, Candidates.MakeCandidate, Candidates.MakeLeader })
        foreach (var message in new Func<Peer, RaftMessage>[]
        {
            p => p.Votes(9, isGranted: false),
            p => p.Votes(9, isGranted: false, isPreVote: true),
            p => p.Appends(9, 0, 0, []),
            p => p.Beats(9),
        })
        {
            var node = CoreCluster.Of(3)[1];
            make(node);
            node.Sync();
            node.Receive(message(node.Peer(2)));
            node.Role.ShouldBe(Role.Follower);
            node.Term.ShouldBe(9);
            node.Core.Vote.IsNone.ShouldBeTrue();
        }
    }

    [Fact]
    public void A_reply_with_a_higher_term_makes_a_leader_step_down()
    {
        Func<Peer, RaftMessage>[] messages = [p => p.Acknowledges(9, 0), p => p.Confirms(9, 0), p => p.Refuses(9, 1, 0, 0)];
        foreach (var message in messages)
        {
            var node = CoreCluster.Of(3)[1];
            Candidates.MakeLeader(node);
            node.Receive(message(node.Peer(2)));
            node.Role.ShouldBe(Role.Follower);
            node.Term.ShouldBe(9);
        }
    }

    [Fact]
    public void A_term_never_decreases()
    {
        var node = CoreCluster.Of(3, _ => [1], _ => 7)[1];
        foreach (var message in new RaftMessage[]
        {
            node.Peer(2).AsksVote(3, 9, 3), node.Peer(2).AsksPreVote(3, 9, 3), node.Peer(2).Votes(3), node.Peer(2).Appends(3, 0, 0, [3]),
            node.Peer(2).Beats(3), node.Peer(2).Confirms(3, 1), node.Peer(2).Acknowledges(3, 1), node.Peer(2).HandsOver(3),
        })
        {
            node.Receive(message);
            node.Term.ShouldBe(7);
            node.Role.ShouldBe(Role.Follower);
        }

        node.LogTerms.ShouldBe([1]);
    }

    [Fact]
    public void A_candidate_follows_the_leader_of_its_term()
    {
        foreach (var message in new Func<Peer, RaftMessage>[] { p => p.Appends(1, 0, 0, []), p => p.Beats(1) })
        {
            var node = CoreCluster.Of(3)[1];
            Candidates.MakeCandidate(node);
            node.Receive(message(node.Peer(3)));
            node.Role.ShouldBe(Role.Follower);
            node.Core.Leader.ShouldBe(CoreCluster.Id(3));
            node.Core.Vote.ShouldBe(node.Id, "the node has already voted in this term");
        }
    }

    [Fact]
    public void A_split_vote_is_followed_by_another_election()
    {
        var cluster = CoreCluster.Of(2);
        Candidates.MakeCandidate(cluster[1]);
        Candidates.MakeCandidate(cluster[2]);
        cluster.Settle();
        cluster.Nodes.ShouldAllBe(n => n.Role == Role.Candidate && n.Term == 1);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader));
        cluster.Nodes.Single(n => n.Role == Role.Leader).Term.ShouldBeGreaterThan(1);
    }

    [Fact]
    public void Each_deadline_is_random_between_one_and_two_timeouts()
    {
        var waits = new SortedSet<double>();
        for (ulong seed = 0; seed < 40; seed++)
        {
            var node = CoreCluster.Of(3, o => o with { Seed = seed })[1];
            for (var campaign = 0; campaign < 2; campaign++)
            {
                var start = node.Cluster.Now;
                var changes = node.RoleChanges.Count;
                while (node.RoleChanges.Count == changes) node.Cluster.Advance(TimeSpan.FromMilliseconds(10), node);
                var wait = node.Cluster.Now - start;
                wait.ShouldBeGreaterThanOrEqualTo(CoreCluster.Timeout - CoreCluster.TickTime);
                wait.ShouldBeLessThanOrEqualTo(CoreCluster.Timeout * 2 + CoreCluster.TickTime);
                waits.Add(wait.TotalMilliseconds);
            }
        }

        waits.Count.ShouldBeGreaterThan(15, "equal deadlines would cause endless split votes");
    }

    [Fact]
    public void A_granted_vote_restarts_the_deadline_and_a_refused_one_does_not()
    {
        var granting = CoreCluster.Of(3)[1];
        var refusing = CoreCluster.Of(3, _ => [1])[1];
        foreach (var node in new[] { granting, refusing })
        {
            for (var term = 2; term < 20; term++)
            {
                node.Receive(node.Peer(2).AsksVote(term));
                node.Sync();
                node.Cluster.Advance(CoreCluster.Timeout / 2, node);
            }
        }

        granting.RoleChanges.ShouldNotContain(c => c.Cause == RoleCause.LeaderSilent);
        refusing.RoleChanges.ShouldContain(c => c.Cause == RoleCause.LeaderSilent);
    }

    /// <summary>Dissertation §4.1: the voter may have an older configuration than the candidate, and its vote may be needed.</summary>
    [Fact]
    public void A_candidate_that_the_voter_does_not_know_yet_gets_its_vote()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(new Peer(9, node).AsksVote(5));
        node.Sync();
        new Peer(9, node).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
    }

    [Fact]
    public void Votes_from_nodes_outside_the_cluster_do_not_count()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeCandidate(node);
        node.Sync();
        node.Receive(new Peer(8, node).Votes(1), new Peer(9, node).Votes(1));
        node.Role.ShouldBe(Role.Candidate);
        node.Receive(node.Peer(2).Votes(1));
        node.Role.ShouldBe(Role.Leader);
        node.Receive(new Peer(9, node).Acknowledges(7, 1), new Peer(8, node).Confirms(7, 1));
        node.Term.ShouldBe(1, "a reply from outside the cluster changes nothing");
    }

    [Fact]
    public void Messages_for_other_groups_or_other_members_are_ignored()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).AsksVote(5) with { Group = 1 });
        node.Receive(node.Peer(2).AsksVote(5) with { To = CoreCluster.Id(3) });
        node.Term.ShouldBe(0);
        node.Cluster.Network.ShouldBeEmpty();
    }
}
