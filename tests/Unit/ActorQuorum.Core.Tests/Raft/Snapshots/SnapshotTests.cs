using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;
using static ActorQuorum.Core.Tests.Harness.CompactedClusters;

namespace ActorQuorum.Core.Tests.Raft.Snapshots;

/// <summary>Raft §7: a snapshot replaces the start of the log, and a follower can install its leader's snapshot.</summary>
[Trait("Row", "CO-9")]
public sealed class SnapshotTests
{
    [Fact]
    public void A_snapshot_replaces_all_earlier_entries_except_the_trailing_ones()
    {
        var leader = Leader(trailing: 3);
        leader.Core.Log.BaseIndex.ShouldBe(8);
        leader.Core.Log.FirstIndex.ShouldBe(9);
        leader.Core.Log.LastIndex.ShouldBe(11);
        leader.Base.ShouldBe(new LogBase(8, 1, IsReset: false));
        leader.Entries.Select(e => e.Index).ShouldBe([9, 10, 11]);
        leader.Turn(new SnapshotTaken(5));
        leader.Core.Log.BaseIndex.ShouldBe(8, "an older snapshot changes nothing");
    }

    [Fact]
    public void A_snapshot_of_committed_entries_is_acknowledged_but_not_installed()
    {
        var node = Follower();
        node.Turn(Arrived(node, 3, 1));
        node.Installing.ShouldBeNull();
        node.Peer(2).Take<AppendEntriesReply>().MatchIndex.ShouldBe(6, "up to the last entry that both logs have");
        node.Core.Log.LastIndex.ShouldBe(6);
    }

    [Fact]
    public void A_snapshot_that_matches_the_log_commits_its_entries_and_keeps_the_later_ones()
    {
        var node = Follower();
        node.Turn(Arrived(node, 6, 1));
        node.Installing.ShouldBeNull();
        node.CommitIndex.ShouldBe(6);
        node.Core.Log.BaseIndex.ShouldBe(0);
        node.Peer(2).Take<AppendEntriesReply>().MatchIndex.ShouldBe(6);
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void A_blocked_node_installs_a_snapshot_beyond_its_applied_entries_and_keeps_its_log(long index, bool isInstalled)
    {
        var node = Follower();
        node.Receive(node.Peer(2).Appends(1, 6, 1, [1, 1], commit: 5));
        node.Sync();
        var arrived = Arrived(node, index, 1) with { IsNeededToApply = true };
        node.Core.Step(node.Cluster.Now, arrived);
        (node.Core.EndTurn().InstallSnapshot is not null).ShouldBe(isInstalled);
        node.Core.BeginTurn();
        if (isInstalled) node.Turn(new SnapshotInstalled(arrived.Metadata));
        node.Core.AppliedIndex.ShouldBe(index);
        node.Core.Log.LastIndex.ShouldBe(8);
        node.Core.CanVote.ShouldBeTrue();
    }

    [Fact]
    public void A_snapshot_from_an_old_term_is_ignored()
    {
        var node = Follower();
        node.Turn(Arrived(node, 9, 1) with { Term = 0 });
        node.Installing.ShouldBeNull();
        node.Cluster.Network.ShouldBeEmpty();
    }

    [Fact]
    public void During_an_installation_no_entries_are_accepted_and_no_election_starts()
    {
        var node = Follower();
        ReceiveSnapshot(node, 9, 1);
        node.Receive(node.Peer(2).Appends(1, 5, 1, [1], commit: 6), node.Peer(2).Beats(1, commit: 6));
        node.Cluster.Sent<AppendEntriesReply>().ShouldBeEmpty();
        node.Applied.Count.ShouldBe(5);
        node.Turn(Arrived(node, 12, 1));
        node.Cluster.Advance(TimeSpan.FromSeconds(2), node);
        node.Role.ShouldBe(Role.Follower);
        node.Install();
        node.Snapshot.Index.ShouldBe(9, "only one snapshot is installed at a time");
    }

    [Fact]
    public void An_installed_snapshot_replaces_a_log_that_conflicts_with_it_and_is_acknowledged()
    {
        var node = Follower();
        ReceiveSnapshot(node, 9, 1);
        node.Cluster.Drop();
        node.Install();
        node.Core.Log.BaseIndex.ShouldBe(9);
        node.Core.Log.LastIndex.ShouldBe(9);
        node.CommitIndex.ShouldBe(9);
        node.Core.AppliedIndex.ShouldBe(9);
        var acknowledged = node.Peer(2).Take<AppendEntriesReply>();
        acknowledged.IsSuccess.ShouldBeTrue();
        acknowledged.MatchIndex.ShouldBe(9);
        node.Receive(node.Peer(2).Appends(1, 9, 1, [1, 1], commit: 11));
        node.Sync();
        node.Entries.Select(e => e.Index).ShouldBe([10, 11]);
        node.CommitIndex.ShouldBe(11);
    }

    [Fact]
    public void Entries_within_a_snapshot_are_not_appended_again()
    {
        var node = Follower();
        ReceiveSnapshot(node, 9, 1);
        node.Install();
        node.Sync();
        node.Cluster.Drop();
        node.Receive(node.Peer(2).Appends(1, 3, 1, [1, 1, 1]));
        node.Peer(2).Take<AppendEntriesReply>().MatchIndex.ShouldBe(9, "all entries in a snapshot are committed");
        node.Receive(node.Peer(2).Appends(1, 7, 1, [1, 1, 1, 1], commit: 11));
        node.Sync();
        node.Core.Log.LastIndex.ShouldBe(11);
        node.CommitIndex.ShouldBe(11);
        node.Core.Log.FirstIndex.ShouldBe(10);
    }

    [Fact]
    public void A_refusal_never_hints_at_a_compacted_index()
    {
        var node = Follower();
        ReceiveSnapshot(node, 9, 1);
        node.Install();
        node.Sync();
        node.Cluster.Drop();
        node.Receive(node.Peer(2).Appends(1, 20, 1, []));
        var refusal = node.Peer(2).Take<AppendEntriesReply>();
        (refusal.HintIndex, refusal.HintTerm).ShouldBe((9, 1));
        node.Receive(node.Peer(2).Appends(0, 4, 0, []));
        node.Peer(2).Take<AppendEntriesReply>().IsSuccess.ShouldBeFalse("the message is from an old term");
    }

    [Fact]
    public void A_node_restarts_with_its_snapshot_and_the_later_entries()
    {
        var leader = Leader(trailing: 3);
        var restarted = leader.Restart();
        restarted.Core.AppliedIndex.ShouldBe(11);
        restarted.CommitIndex.ShouldBe(11);
        restarted.Core.Log.FirstIndex.ShouldBe(9);
        restarted.Core.Log.LastIndex.ShouldBe(11);
        GetVoters(restarted).ShouldBe([1, 2, 3]);
        leader.Cluster.Run(TimeSpan.FromSeconds(3));
        var next = leader.Cluster.Nodes.Single(n => n.Role == Role.Leader);
        next.Propose(300);
        leader.Cluster.Run(TimeSpan.FromSeconds(1));
        Logs.Text(leader.Cluster[1].Applied).ShouldBe(Logs.Text(next.Applied));
    }

    [Fact]
    public void A_node_that_crashed_during_an_installation_completes_it()
    {
        var node = Follower();
        ReceiveSnapshot(node, 9, 1);
        node.Install();
        node.Disk.ShouldNotBeEmpty();
        var restarted = node.Restart();
        restarted.Entries.Count.ShouldBe(6, "the disk still has the old log");
        restarted.Core.Log.LastIndex.ShouldBe(9);
        restarted.Turn();
        restarted.Sync();
        restarted.Base.ShouldBe(new LogBase(9, 1, IsReset: true));
        restarted.Entries.ShouldBeEmpty();
    }

    [Fact]
    public void A_gap_between_snapshot_and_log_stops_the_node()
    {
        var state = new HardState(1, MemberId.None, true, CoreCluster.View(3));
        Should.Throw<InvariantViolationException>(() => CoreCluster.From(3, _ => new(state, []) { Base = new(5, 1, false) }));
    }

    [Fact]
    public void A_snapshot_contains_a_complete_joint_configuration()
    {
        var joint = Joint([1, 2, 3], [1, 4, 5]);
        var metadata = new SnapshotMetadata(9, 1, joint, CoreCluster.View(3));
        SnapshotMetadata.TryDecode(metadata.Encode(), out var decoded).ShouldBeTrue();
        var node = Follower();
        node.Receive(new SnapshotTransfer(node.Cluster[2], node.Id, 1, decoded, []));
        node.Install();
        node.Core.Membership.IsJoint.ShouldBeTrue();
        GetOutgoing(node).ShouldBe([1, 2, 3]);
        GetVoters(node).ShouldBe([1, 4, 5]);
        var restarted = node.Restart();
        restarted.Core.Membership.IsJoint.ShouldBeTrue();
    }

    [Fact]
    public void A_configuration_after_the_snapshot_replaces_that_of_the_snapshot()
    {
        var state = new HardState(1, MemberId.None, true, CoreCluster.View(3));
        var node = CoreCluster.From(3, _ => new(
            state,
            [
                CreateConfigEntry(5, 1, new(CoreCluster.View(2))),
                CreateConfigEntry(6, 1, new(CoreCluster.View(3))),
                CreateConfigEntry(7, 1, new(CoreCluster.View(1))),
            ])
        {
            Base = new(4, 1, false), Snapshot = new(6, 1, new(CoreCluster.View(3)), CoreCluster.View(3)),
        })[1];
        GetVoters(node).ShouldBe([1]);
        node.Receive(node.Peer(2).Appends(2, 6, 1, [2]));
        GetVoters(node).ShouldBe([1, 2, 3], "a configuration is rolled back with its entry");
    }

    [Fact]
    public void A_late_disk_completion_from_before_an_installation_is_ignored()
    {
        var node = Follower();
        node.Receive(node.Peer(2).Appends(1, 6, 1, [.. Enumerable.Repeat(1L, 24)]));
        ReceiveSnapshot(node, 20, 2);
        var late = node.WriteOne();
        node.Install();
        node.Turn(late);
        node.Core.Log.DurableIndex.ShouldBe(20);
        node.Receive(node.Peer(2).Appends(2, 20, 2, [2]));
        node.Core.Log.DurableIndex.ShouldBe(20);
    }

    [Fact]
    public void The_founders_are_known_although_their_entry_is_compacted()
    {
        var history = new MembershipHistory(new(CoreCluster.View(3)));
        history.Appended(CreateConfigEntry(1, 1, new(CoreCluster.View(3))));
        history.Appended(CreateConfigEntry(4, 1, new(CoreCluster.View(5))));
        history.Appended(CreateConfigEntry(6, 1, new(CoreCluster.View(4))));
        history.CompactedTo(5);
        history.Founders.ShouldBe(CoreCluster.View(3));
        history.CommittedAt(5).Voters.ShouldBe(CoreCluster.View(5));
        history.TruncatedFrom(6);
        history.Latest.Voters.ShouldBe(CoreCluster.View(5));
        history.LatestIndex.ShouldBe(4);
    }

    /// <summary>Member 1, a follower of member 2 in term 1. It has six entries and has applied five.</summary>
    private static CoreNode Follower()
    {
        var node = CoreCluster.Of(3, _ => [1, 1, 1, 1, 1, 1])[1];
        node.Receive(node.Peer(2).Appends(1, 6, 1, [], commit: 5));
        node.Sync();
        node.Applied.Count.ShouldBe(5);
        node.Cluster.Drop();
        return node;
    }

    private static SnapshotArrived Arrived(CoreNode node, long index, long term) =>
        new(node.Peer(2).Id, 1, new(index, term, new(CoreCluster.View(3)), CoreCluster.View(3)));

    private static void ReceiveSnapshot(CoreNode node, long index, long term)
    {
        var arrived = Arrived(node, index, term);
        node.Receive(new SnapshotTransfer(node.Cluster[2], node.Id, Math.Max(node.Term, term), arrived.Metadata, []));
        node.Installing.ShouldNotBeNull();
    }
}
