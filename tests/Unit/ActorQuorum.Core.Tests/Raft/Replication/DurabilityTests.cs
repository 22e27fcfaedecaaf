using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Replication;

[Trait("Row", "RP-7")]
public sealed class DurabilityTests
{
    [Fact]
    public void Entries_are_acknowledged_after_they_are_durable()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 0, 0, [1]));
        node.Cluster.Network.ShouldBeEmpty();
        node.Receive(node.Peer(2).Appends(1, 1, 1, [1]));
        node.WriteOne();
        node.Peer(2).Take<AppendEntriesReply>().MatchIndex.ShouldBe(1);
        node.WriteOne();
        node.Peer(2).Take<AppendEntriesReply>().MatchIndex.ShouldBe(2);
    }

    [Fact]
    public void A_repeated_append_is_not_acknowledged_before_the_first_one_is_durable()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 1)[1];
        var append = node.Peer(2).Appends(1, 0, 0, [1]);
        node.Receive(append);
        node.Receive(append);
        node.Receive(node.Peer(2).Appends(1, 1, 1, []));
        node.Cluster.Network.ShouldBeEmpty();
        node.Sync();
        node.Peer(2).Take().Count.ShouldBe(3);
    }

    [Fact]
    public void The_leaders_own_copy_counts_only_once_it_is_durable()
    {
        var node = Candidates.SettledLeader(3);
        node.Propose(1);
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(1, "only one follower has the entry, and the leader is still writing");
        node.Sync();
        node.CommitIndex.ShouldBe(2);
    }

    [Fact]
    public void An_entry_can_be_committed_but_not_applied_before_it_is_durable_on_the_leader()
    {
        var node = Candidates.SettledLeader(3);
        node.Applied.Count.ShouldBe(1);
        node.Propose(1);
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.Receive(node.Peer(3).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(2);
        node.Applied.Count.ShouldBe(1);
        node.Sync();
        node.Applied.Count.ShouldBe(2);
    }

    [Fact]
    public void A_follower_applies_only_what_is_committed_and_durable()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 0, 0, [1, 1, 1], commit: 2));
        node.CommitIndex.ShouldBe(2);
        node.Applied.ShouldBeEmpty();
        node.Sync();
        node.Applied.Select(e => e.Index).ShouldBe([1, 2]);
        node.Receive(node.Peer(2).Beats(1, commit: 3));
        node.Applied.Select(e => e.Index).ShouldBe([1, 2, 3]);
    }

    [Fact]
    public void A_late_disk_completion_from_before_a_truncation_is_ignored()
    {
        var node = CoreCluster.Of(3, _ => [1], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 1, 1, [1, 1]));
        var late = node.WriteOne();
        node.Cluster.Drop();
        node.Receive(node.Peer(3).Appends(2, 1, 1, [2, 2]));
        node.Turn(late);
        node.Core.Log.DurableIndex.ShouldBe(1, "the acknowledged entries 2 and 3 were those of term 1");
        node.Receive(node.Peer(3).Appends(2, 3, 2, [], commit: 3));
        node.Cluster.Network.ShouldBeEmpty();
        node.Applied.Select(e => e.Term).ShouldBe([1]);
        node.Sync();
        node.Core.Log.DurableIndex.ShouldBe(3);
        node.Applied.Select(e => e.Term).ShouldBe([1, 2, 2]);
    }

    [Fact]
    public void Each_truncation_increases_the_generation()
    {
        var node = CoreCluster.Of(3, _ => [1, 1], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 2, 1, [1]));
        node.Receive(node.Peer(3).Appends(2, 1, 1, [2]));
        node.Disk.Select(p => p.Generation).ShouldBe([0, 1]);
        node.Disk.Select(p => p.TruncateFrom).ShouldBe([0, 2]);
        node.Disk.Select(p => p.LastIndex).ShouldBe([3, 2]);
        node.Disk.Select(p => p.Sequence).ShouldBe([1, 2]);
    }

    [Fact]
    public void Entries_that_are_truncated_in_the_same_turn_are_never_written()
    {
        var node = CoreCluster.Of(3, _ => [1], _ => 1)[1];
        node.Receive(node.Peer(2).Appends(1, 1, 1, [1]), node.Peer(3).Appends(2, 1, 1, [2]));
        var persist = node.Disk.ShouldHaveSingleItem();
        persist.TruncateFrom.ShouldBe(0);
        persist.Entries.Select(e => e.Term).ShouldBe([2]);
        node.Sync();
        node.Core.Log.DurableIndex.ShouldBe(2);
    }

    [Fact]
    public void A_slow_state_machine_gets_a_limited_number_of_entries()
    {
        var node = CoreCluster.Of(3, _ => [1, 1, 1, 1, 1], _ => 1, o => o with { ApplyWindow = 2 })[1];
        node.AppliesImmediately = false;
        node.Receive(node.Peer(2).Appends(1, 5, 1, [], commit: 5));
        node.Applied.Count.ShouldBe(2);
        node.Turn(new Applied(1));
        node.Applied.Count.ShouldBe(3);
        node.Turn(new Applied(3));
        node.Applied.Select(e => e.Index).ShouldBe([1, 2, 3, 4, 5]);
    }

    [Fact]
    public void A_crash_loses_only_unacknowledged_entries()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Settle();
        leader.Propose(2);
        cluster.Deliver(m => m is AppendEntries);
        cluster[2].Restart().LogTerms.Length.ShouldBe(2);
        leader.Restart().LogTerms.Length.ShouldBe(2);
    }
}
