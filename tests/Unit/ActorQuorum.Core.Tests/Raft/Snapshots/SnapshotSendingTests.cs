using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.CompactedClusters;
using static ActorQuorum.Core.Tests.Harness.SlowFollowers;

namespace ActorQuorum.Core.Tests.Raft.Snapshots;

/// <summary>Raft §7: a leader sends its snapshot to followers that are far behind.</summary>
[Trait("Row", "CO-9")]
public sealed class SnapshotSendingTests
{
    [Fact]
    public void A_follower_that_is_a_little_behind_gets_entries()
    {
        var leader = Leader(trailing: 3, isolated: 3, behind: 2);
        var cluster = leader.Cluster;
        cluster.Reconnect(cluster[3]);
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[3].CommitIndex.ShouldBe(leader.CommitIndex);
        cluster[3].Snapshot.Index.ShouldBe(0);
    }

    [Fact]
    public void A_follower_far_behind_gets_one_snapshot_and_then_the_later_entries()
    {
        var leader = Leader(trailing: 3, isolated: 3);
        var (cluster, behind) = (leader.Cluster, leader.Cluster[3]);
        leader.Propose(100, 101);
        cluster.Reconnect(behind);
        cluster.Advance(CoreCluster.Heartbeat * 2, leader);
        for (var beat = 0; beat < 10; beat++)
        {
            cluster.Advance(CoreCluster.Heartbeat, leader);
            foreach (var node in cluster.Nodes) node.Sync();
            cluster.Deliver();
        }

        var transfer = cluster.Transfers.ShouldHaveSingleItem();
        transfer.Metadata.Index.ShouldBe(11);
        leader.Core.Followers[1].IsSnapshotting.ShouldBeTrue();
        behind.Core.Leader.ShouldBe(leader.Id, "heartbeats continue during the transfer");
        leader.Role.ShouldBe(Role.Leader);
        cluster.Run(TimeSpan.FromSeconds(1));
        behind.Snapshot.Index.ShouldBe(11);
        behind.Base.ShouldBe(new LogBase(11, 1, IsReset: true));
        behind.CommitIndex.ShouldBe(leader.CommitIndex);
        Logs.Text(behind.Applied).ShouldBe(Logs.Text(leader.Applied));
        leader.Core.Followers[1].IsSnapshotting.ShouldBeFalse();
    }

    [Fact]
    public void A_failed_transfer_is_retried_after_a_delay()
    {
        var node = LeaderOfSlowFollower();
        node.Turn(new SnapshotFailed(CoreCluster.Id(3)));
        node.Receive(node.Peer(3).Confirms(1, 0));
        node.Cluster.Transfers.ShouldBeEmpty();
        node.Receive(node.Peer(3).Refuses(1, 6, 1, 1));
        node.Cluster.Transfers.ShouldBeEmpty("the leader waits before it retries");
        Beat(node, CoreCluster.Timeout + CoreCluster.Heartbeat);
        node.Cluster.Transfers.ShouldHaveSingleItem();
    }

    [Fact]
    public void The_retry_delay_grows_with_each_failed_transfer_up_to_a_limit()
    {
        var node = LeaderOfSlowFollower();
        int[] expected = [1, 2, 4, 8, 16, 16];
        foreach (var timeouts in expected) CountTimeoutsUntilRetry(node).ShouldBe(timeouts);
        node.Turn(new SnapshotSent(CoreCluster.Id(3), new(6, 1, Membership.Empty, [])));
        Beat(node, CoreCluster.Timeout * 11);
        node.Receive(node.Peer(3).Refuses(1, 6, 1, 1));
        node.Cluster.Transfers.Clear();
        CountTimeoutsUntilRetry(node).ShouldBe(1);
    }

    [Fact]
    public void A_follower_with_the_snapshot_gets_no_second_one_after_a_lost_reply()
    {
        var node = LeaderOfSlowFollower();
        node.Turn(new SnapshotFailed(CoreCluster.Id(3)));
        Beat(node, CoreCluster.Timeout + CoreCluster.Heartbeat);
        node.Cluster.Sent<AppendEntries>(a => a.To == CoreCluster.Id(3)).First()
            .PreviousIndex.ShouldBe(6, "the leader first probes for the snapshot's last entry");
        node.Receive(node.Peer(3).Acknowledges(1, 6));
        Beat(node, CoreCluster.Timeout * 2);
        node.Cluster.Transfers.ShouldBeEmpty();
    }

    [Fact]
    public void An_up_to_date_follower_gets_no_snapshot_after_a_lost_connection()
    {
        var node = CoreCluster.From(3, _ => new(
            new HardState(1, MemberId.None, true, CoreCluster.View(3)), [Logs.CreateEntry(7, 1)])
        {
            Base = new(6, 1, false), Snapshot = new(6, 1, new(CoreCluster.View(3)), CoreCluster.View(3)),
        })[1];
        Candidates.MakeLeader(node);
        node.Turn(new Unreachable(CoreCluster.Id(3)));
        node.Receive(node.Peer(3).Confirms(node.Term, 0));
        node.Receive(node.Peer(3).Confirms(node.Term, 0));
        node.Cluster.Transfers.ShouldBeEmpty();
        node.Peer(3).Take().OfType<AppendEntries>().First().PreviousIndex.ShouldBe(7);
        node.Receive(node.Peer(3).Refuses(node.Term, 7, 2, 1));
        node.Cluster.Transfers.ShouldHaveSingleItem("now it is known to be far behind");
    }

    [Fact]
    public void A_silent_follower_gets_no_snapshot()
    {
        var node = LeaderOfSlowFollower();
        node.Turn(new SnapshotFailed(CoreCluster.Id(3)));
        for (var beat = 0; beat < 20; beat++)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            node.Receive(node.Peer(2).Confirms(1, 0));
        }

        node.Role.ShouldBe(Role.Leader);
        node.Cluster.Transfers.ShouldBeEmpty();
    }

    [Fact]
    public void The_leader_probes_a_follower_that_does_not_acknowledge_its_snapshot()
    {
        var node = LeaderOfSlowFollower();
        node.Turn(new SnapshotSent(CoreCluster.Id(3), new(6, 1, Membership.Empty, [])));
        Beat(node, CoreCluster.Timeout * 11);
        var probe = node.Cluster.Sent<AppendEntries>(a => a.To == CoreCluster.Id(3)).First();
        probe.PreviousIndex.ShouldBe(6);
        probe.Entries.ShouldBeEmpty("it may still be installing the snapshot");
        node.Receive(node.Peer(3).Refuses(1, 6, 1, 1));
        node.Cluster.Transfers.ShouldHaveSingleItem("it restarted without the snapshot");
    }

    [Fact]
    public void A_lost_connection_ends_the_wait_for_a_snapshot_that_was_sent()
    {
        var node = LeaderOfSlowFollower();
        node.Turn(new Unreachable(CoreCluster.Id(3)));
        node.Core.Followers[1].IsSnapshotting.ShouldBeTrue("only the sender knows whether the transfer can still succeed");
        node.Turn(new SnapshotSent(CoreCluster.Id(3), new(6, 1, Membership.Empty, [])));
        node.Turn(new Unreachable(CoreCluster.Id(3)));
        node.Core.Followers[1].IsSnapshotting.ShouldBeFalse();
    }

    [Fact]
    public void A_detached_member_gets_no_snapshot()
    {
        var node = LeaderOfSlowFollower();
        node.Turn(new SnapshotFailed(CoreCluster.Id(3)));
        node.Change(7, Changes.Detach(3));
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 7));
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 8));
        Beat(node, CoreCluster.Timeout * 9);
        node.Core.Followers.Select(follower => follower.Id).ShouldContain(CoreCluster.Id(3), "it does not know yet that it was removed");
        node.Cluster.Now += CoreCluster.Timeout;
        node.Receive(node.Peer(3).Refuses(1, 6, 1, 1));
        node.Core.Followers.Select(follower => follower.Id).ShouldNotContain(CoreCluster.Id(3));
        node.Cluster.Transfers.ShouldBeEmpty();
    }

    /// <summary>Fails the current transfer, and returns the number of election timeouts until the next one.</summary>
    private static int CountTimeoutsUntilRetry(CoreNode node)
    {
        node.Turn(new SnapshotFailed(CoreCluster.Id(3)));
        var timeouts = 0;
        for (; node.Cluster.Transfers.Count == 0; timeouts++)
        {
            node.Receive(node.Peer(3).Refuses(1, 6, 1, 1));
            Beat(node, CoreCluster.Timeout);
        }

        node.Cluster.Transfers.Clear();
        return timeouts;
    }
}
