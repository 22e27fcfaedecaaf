using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>Raft §5.3, §5.4.2.</summary>
public sealed class CommitmentTests
{
    [Fact]
    [Trait("Row", "RN-4")]
    public void An_entry_is_committed_when_a_majority_has_it()
    {
        var node = CoreCluster.Of(5)[1];
        Candidates.MakeSettledLeader(node);
        node.Propose(1);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(1);
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(1, "two replies from one follower count once");
        node.Receive(node.Peer(3).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(2);
    }

    [Fact]
    [Trait("Row", "RN-4")]
    public void A_refusing_follower_does_not_count()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        node.Propose(1);
        node.Sync();
        node.Receive(node.Peer(2).Refuses(1, 2, 2, 1));
        node.Receive(node.Peer(3).Refuses(1, 2, 2, 1));
        node.CommitIndex.ShouldBe(1);
    }

    [Fact]
    [Trait("Row", "CO-1")]
    public void Entries_of_earlier_terms_are_not_committed_by_a_majority_alone_figure_8()
    {
        // (c): S1 is the leader in term 4, and three of five nodes have its entry from term 2. Only S1 has the entry of term 4.
        var cluster = CoreCluster.Of(5, n => n is 1 or 2 or 3 ? [1, 2] : n == 5 ? [1, 3] : [1], _ => 3);
        var s1 = cluster[1];
        Candidates.MakeLeader(s1);
        s1.Term.ShouldBe(4);
        s1.Receive(s1.Peer(2).Acknowledges(4, 2));
        s1.Receive(s1.Peer(3).Acknowledges(4, 2));
        s1.CommitIndex.ShouldBe(0);

        // (d): S5 can still be elected and overwrite the entry of term 2.
        s1.IsUp = false;
        cluster.Drop();
        cluster.Elect(5);
        cluster.Run(CoreCluster.Heartbeat * 2);
        cluster[2].LogTerms.ShouldBe([1, 3, cluster[5].Term]);
    }

    [Fact]
    [Trait("Row", "CO-1")]
    public void Entries_of_earlier_terms_are_committed_with_an_entry_of_the_current_term_figure_8e()
    {
        var s1 = CoreCluster.Of(5, n => n is 1 or 2 or 3 ? [1, 2] : [1], _ => 3)[1];
        Candidates.MakeLeader(s1);
        s1.Receive(s1.Peer(2).Acknowledges(4, 3));
        s1.Receive(s1.Peer(3).Acknowledges(4, 3));
        s1.CommitIndex.ShouldBe(3);
        s1.Applied.Select(e => e.Term).ShouldBe([1, 2, 4]);
    }

    [Fact]
    [Trait("Row", "CO-1")]
    public void A_new_leader_appends_an_entry_of_its_own_immediately()
    {
        var cluster = CoreCluster.Of(3);
        cluster.Elect(1).Core.Log[1].Kind.ShouldBe(EntryKind.Configuration, "the first entry binds the incarnations of all members");
        cluster[1].IsUp = false;
        var second = cluster.Elect(2);
        second.Core.Log[2].ShouldBe(new Entry(2, second.Term, EntryKind.Noop, ReadOnlyMemory<byte>.Empty));
        second.CommitIndex.ShouldBe(2);
    }

    [Fact]
    [Trait("Row", "RP-9")]
    public void A_followers_commit_index_does_not_exceed_the_last_entry_of_the_message()
    {
        var node = CoreCluster.Of(3, _ => [1, 1, 1, 1], _ => 2)[1];
        node.Receive(node.Peer(2).Appends(2, 1, 1, [1], commit: 4));
        node.CommitIndex.ShouldBe(2);
    }

    [Fact]
    [Trait("Row", "RP-9")]
    public void A_heartbeat_does_not_commit_entries_that_may_differ_from_the_leaders()
    {
        var node = CoreCluster.Of(3, _ => [1, 2, 2], _ => 3)[1];
        node.Receive(node.Peer(2).Beats(3, commit: 3));
        node.CommitIndex.ShouldBe(0);
        node.Receive(node.Peer(2).Appends(3, 1, 1, []));
        node.Receive(node.Peer(2).Beats(3, commit: 3));
        node.CommitIndex.ShouldBe(1);
        node.Receive(node.Peer(2).Appends(3, 3, 3, [], commit: 3));
        node.CommitIndex.ShouldBe(1, "a refused message commits nothing");
    }

    [Fact]
    public void An_acknowledgement_from_an_earlier_term_does_not_count()
    {
        // The acknowledged entries may have been truncated since. The simulator does not reach this case: a leader would have to lose
        // its leadership and the end of its log, and then be reelected, all before the reply arrives.
        var node = CoreCluster.Of(3, _ => [1, 1], _ => 3)[1];
        Candidates.MakeLeader(node);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(3, 3));
        node.CommitIndex.ShouldBe(0);
        node.Receive(node.Peer(2).Acknowledges(4, 3));
        node.CommitIndex.ShouldBe(3);
    }

    [Fact]
    public void A_leader_without_a_majority_accepts_a_limited_number_of_entries()
    {
        var node = CoreCluster.Of(3, options => options with { UncommittedSizeBytes = 500 })[1];
        Candidates.MakeSettledLeader(node);
        for (var request = 1; request <= 100; request++) node.Propose(request);
        node.Accepted.Count.ShouldBeInRange(2, 50);
        (node.Accepted.Count + node.Refused.Count).ShouldBe(100);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, node.Core.Log.LastIndex));
        node.CommitIndex.ShouldBe(node.Core.Log.LastIndex);
        var accepted = node.Accepted.Count;
        node.Propose(101);
        node.Accepted.Count.ShouldBe(accepted + 1);
    }

    [Fact]
    public void A_log_match_with_a_former_leader_does_not_carry_over_to_the_next_leader()
    {
        var node = CoreCluster.Of(3, _ => [1, 1, 1], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 3, 1, []));
        node.Receive(node.Peer(3).Beats(2, commit: 3));
        node.CommitIndex.ShouldBe(0);
    }

    [Fact]
    public void The_commit_index_in_a_heartbeat_is_at_most_the_match_index()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        node.Propose(1, 2);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 3));
        node.CommitIndex.ShouldBe(3);
        node.Cluster.Drop();
        node.Cluster.Advance(CoreCluster.Heartbeat, node);
        node.Peer(2).Take<Heartbeat>().CommitIndex.ShouldBe(3);
        node.Peer(3).Take<Heartbeat>().CommitIndex.ShouldBe(1);
    }

    [Fact]
    public void A_heartbeat_has_the_latest_commit_index_for_an_up_to_date_follower()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Settle();
        cluster.Run(CoreCluster.Heartbeat * 2);
        cluster.Nodes.ShouldAllBe(n => n.CommitIndex == 2 && n.Applied.Count == 2);
    }

    [Fact]
    public void A_restarted_follower_learns_the_commit_index_without_a_write()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Run(CoreCluster.Heartbeat * 2);
        cluster[2].Restart();
        cluster.Run(CoreCluster.Timeout * 3);
        cluster[2].CommitIndex.ShouldBe(2);
        cluster[2].Applied.Count.ShouldBe(2);
    }

    [Fact]
    public void A_follower_learns_the_commit_index_without_a_write_after_its_pre_vote()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Deliver(m => m is AppendEntries);
        foreach (var node in cluster.Nodes) node.Sync();
        cluster.Deliver(m => m is AppendEntriesReply);
        cluster.Drop();
        cluster[2].CommitIndex.ShouldBe(1);
        cluster.AdvanceToDeadline(cluster[2]);
        cluster[2].Role.ShouldBe(Role.PreCandidate);
        cluster.Drop();
        cluster.Run(CoreCluster.Timeout * 3);
        leader.Role.ShouldBe(Role.Leader);
        cluster[2].CommitIndex.ShouldBe(2);
    }

    [Fact]
    public void A_commit_index_never_decreases()
    {
        var node = CoreCluster.Of(3, _ => [1, 1, 1], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 3, 1, [], commit: 3));
        node.Receive(node.Peer(2).Appends(1, 3, 1, [], commit: 1));
        node.Receive(node.Peer(2).Beats(1, commit: 1));
        node.CommitIndex.ShouldBe(3);
    }

    [Fact]
    public void A_committed_entry_that_would_be_truncated_stops_the_node()
    {
        var node = CoreCluster.Of(3, _ => [1, 1], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 2, 1, [], commit: 2));
        Should.Throw<InvariantViolationException>(() => node.Receive(node.Peer(2).Appends(2, 1, 1, [2])))
            .Message.ShouldContain("would be truncated");
    }
}
