using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Candidates;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>Raft §8, dissertation §6.4: a read needs no log entry, only a heartbeat round that starts after it arrives.</summary>
[Trait("Row", "RN-3")]
public sealed class ReadTests
{
    [Fact]
    public void A_read_is_answered_when_a_quorum_confirms_a_later_round()
    {
        var node = SettledLeader(5);
        node.Read(1);
        var round = node.Peer(2).Take<Heartbeat>().Round;
        node.Reads.ShouldBeEmpty();
        node.Receive(node.Peer(2).Confirms(1, round));
        node.Receive(node.Peer(2).Confirms(1, round));
        node.Reads.ShouldBeEmpty("two replies from one follower count once");
        node.Receive(node.Peer(3).Confirms(1, round));
        var ready = node.Reads.ShouldHaveSingleItem();
        ready.Index.ShouldBe(1);
        ready.RequestIds.ShouldBe([1]);
    }

    [Theory]
    [InlineData(3, 1, 2000, true, true)]
    [InlineData(5, 1, 2000, true, false)]
    [InlineData(3, 2, 2000, true, false)]
    [InlineData(3, 1, 2001, true, false)]
    [InlineData(3, 1, 2000, false, false)]
    public void A_forwarded_read_needs_no_round_if_its_follower_completes_the_quorum(
        int members, long term, ulong incarnation, bool canVote, bool isConfirmed)
    {
        var node = SettledLeader(members);
        node.Receive(node.Peer(2).Confirms(1, 0, canVote));
        node.Turn(new Read(1) { Witness = new(CoreCluster.Id(2), incarnation, term) });
        node.Reads.Select(ready => ready.Index).ShouldBe(isConfirmed ? [1] : []);
        node.Cluster.Sent<Heartbeat>().Any().ShouldBe(!isConfirmed);
    }

    [Fact]
    public void A_forwarded_read_waits_until_the_new_leader_has_committed_an_entry()
    {
        var node = CoreCluster.Of(3, _ => [1, 1], _ => 1)[1];
        MakeLeader(node);
        node.Receive(node.Peer(2).Confirms(2, 0));
        node.Turn(new Read(1) { Witness = new(CoreCluster.Id(2), 2000, 2) });
        node.Reads.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_follower_is_a_witness_only_after_a_heartbeat_has_found_its_log_complete(long acknowledgedIndex, bool canWitness)
    {
        var node = CoreCluster.Of(3, _ => [1, 1], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 2, 1, [], commit: 1));
        node.Core.CanWitness.ShouldBeFalse();
        node.Receive(new Heartbeat(0, CoreCluster.Id(2), node.Id, 1, 2000, acknowledgedIndex, Round: 1));
        node.Core.CanWitness.ShouldBe(canWitness);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Frequent_reads_ask_only_the_fastest_follower_until_it_fails(bool isConnectionLost)
    {
        var node = SettledLeader(3);
        node.Read(1);
        node.Receive(node.Peer(3).Confirms(1, node.Peer(3).Take<Heartbeat>().Round));
        node.Cluster.Drop();
        node.Read(2);
        node.Cluster.Sent<Heartbeat>().ShouldHaveSingleItem().To.ShouldBe(CoreCluster.Id(3));

        if (isConnectionLost) node.Turn(new Unreachable(CoreCluster.Id(3)));
        else node.Cluster.Advance(CoreCluster.Heartbeat, node);
        node.Receive(node.Peer(2).Confirms(1, node.Peer(2).Take<Heartbeat>().Round));
        node.Reads.Count.ShouldBe(2);
    }

    [Fact]
    public void An_earlier_round_does_not_confirm_a_read()
    {
        var node = SettledLeader(3);
        node.Cluster.Advance(CoreCluster.Heartbeat, node);
        var before = node.Peer(2).Take<Heartbeat>().Round;
        node.Read(1);
        node.Receive(node.Peer(2).Confirms(1, before));
        node.Reads.ShouldBeEmpty();
        node.Receive(node.Peer(2).Confirms(1, before + 1));
        node.Reads.Count.ShouldBe(1);
    }

    [Fact]
    public void Any_later_round_confirms_a_read()
    {
        var node = SettledLeader(3);
        node.Read(1);
        node.Cluster.Drop();
        node.Cluster.Advance(CoreCluster.Heartbeat, node);
        node.Receive(node.Peer(2).Confirms(1, node.Peer(2).Take<Heartbeat>().Round));
        node.Reads.Count.ShouldBe(1);
    }

    [Fact]
    public void Reads_wait_until_the_new_leader_has_committed_an_entry()
    {
        var node = CoreCluster.Of(3, _ => [1, 1], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 2, 1, [], commit: 1));
        Candidates.MakeLeader(node);
        node.Read(1);
        node.Cluster.Sent<Heartbeat>().ShouldBeEmpty();
        node.Cluster.Advance(CoreCluster.Heartbeat, node);
        node.Receive(node.Peer(2).Confirms(2, node.Peer(2).Take<Heartbeat>().Round));
        node.Reads.ShouldBeEmpty();
        node.Receive(node.Peer(2).Acknowledges(2, 3));
        node.CommitIndex.ShouldBe(3);
        node.Reads.ShouldBeEmpty("the read still needs a new heartbeat round");
        node.Receive(node.Peer(2).Confirms(2, node.Cluster.Sent<Heartbeat>().Max(h => h.Round)));
        node.Reads.ShouldHaveSingleItem().Index.ShouldBe(3);
    }

    [Fact]
    public void The_read_index_is_the_commit_index_at_the_start_of_the_round()
    {
        var node = SettledLeader(3);
        node.Read(1);
        node.Propose(5);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(2);
        node.Receive(node.Peer(2).Confirms(1, 1));
        node.Reads.ShouldHaveSingleItem().Index.ShouldBe(1);
    }

    [Fact]
    public void Reads_that_are_not_urgent_use_the_regular_heartbeats()
    {
        var node = SettledLeader(3);
        node.Cluster.Advance(CoreCluster.Heartbeat, node);
        node.Cluster.Drop();
        node.Turn(new Read(1) { CanWait = true });
        var first = node.Peer(2).Take<Heartbeat>().Round;
        node.Receive(node.Peer(2).Confirms(1, first));
        node.Reads.ShouldHaveSingleItem().RequestIds.ShouldBe([1], "the first read does not wait");
        node.Cluster.Drop();

        node.Turn(new Read(2) { CanWait = true });
        node.Turn(new Read(3) { CanWait = true });
        node.Cluster.Sent<Heartbeat>().ShouldBeEmpty();
        node.Cluster.Advance(CoreCluster.Heartbeat, node);
        node.Cluster.Sent<Heartbeat>().Select(heartbeat => heartbeat.Round).Distinct().ShouldBe([first + 1]);
        node.Receive(node.Peer(2).Confirms(1, first + 1));
        node.Reads.Count.ShouldBe(2);
        node.Reads[1].RequestIds.ShouldBe([2, 3]);

        node.Turn(new Read(4) { CanWait = true });
        node.Read(5);
        node.Receive(node.Peer(2).Confirms(1, first + 2));
        node.Reads[2].RequestIds.ShouldBe([4, 5], "the round of an urgent read confirms the others too");
    }

    [Fact]
    public void A_command_for_another_term_is_refused()
    {
        var node = SettledLeader(3);
        node.Turn(new Propose(1, default) { OnlyInTerm = node.Term + 1 });
        node.Refused.ShouldBe([1]);
        node.Turn(new Propose(2, default) { OnlyInTerm = node.Term });
        node.Accepted.ShouldHaveSingleItem().RequestId.ShouldBe(2);
    }

    [Fact]
    public void Reads_of_one_turn_share_a_round()
    {
        var node = SettledLeader(3);
        node.Read(1, 2, 3);
        node.Read(4);
        node.Read(5);
        node.Peer(2).Take().ShouldHaveSingleItem().ShouldBeOfType<Heartbeat>().Round.ShouldBe(1);
        node.Receive(node.Peer(2).Confirms(1, 1));
        node.Reads.ShouldHaveSingleItem().RequestIds.ShouldBe([1, 2, 3]);
        node.Peer(2).Take<Heartbeat>().Round.ShouldBe(2);
        node.Receive(node.Peer(3).Confirms(1, 1));
        node.Reads.Count.ShouldBe(1);
        node.Receive(node.Peer(3).Confirms(1, 2));
        node.Reads[1].RequestIds.ShouldBe([4, 5]);
    }

    [Fact]
    public void A_deposed_leader_refuses_its_unconfirmed_reads()
    {
        var node = SettledLeader(3);
        node.Read(1);
        node.Read(2);
        node.Receive(node.Peer(3).Beats(2));
        node.Receive(node.Peer(2).Confirms(1, 1));
        node.Reads.ShouldBeEmpty();
        node.Refused.ShouldBe([2, 1], ignoreOrder: true);
    }

    [Fact]
    public void An_isolated_leader_never_answers_a_read()
    {
        var cluster = CoreCluster.Of(3);
        var old = cluster.Elect(1);
        cluster.Isolate(old);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n != old && n.Role == Role.Leader));
        old.Read(1);
        cluster.Reconnect(old);
        cluster.Run(TimeSpan.FromSeconds(1));
        old.Reads.ShouldBeEmpty();
        old.Refused.ShouldBe([1]);
    }

    [Fact]
    public void Confirmations_from_followers_that_cannot_vote_do_not_count()
    {
        var node = SettledLeader(3);
        node.Read(1);
        node.Receive(node.Peer(2).Confirms(1, 1, canVote: false));
        node.Receive((node.Peer(3) with { Incarnation = 1 }).Confirms(1, 1));
        node.Receive((node.Peer(3) with { Incarnation = 3001 }).Confirms(1, 1));
        node.Receive(node.Peer(2).Confirms(0, 1));
        node.Reads.ShouldBeEmpty();
    }

    [Fact]
    public void A_single_node_answers_a_read_alone()
    {
        var cluster = CoreCluster.Of(1);
        cluster.Elect(1);
        cluster[1].Read(1);
        cluster[1].Reads.ShouldHaveSingleItem().Index.ShouldBe(1);
    }
}
