using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.SlowFollowers;

namespace ActorQuorum.Core.Tests.Raft.Snapshots;

/// <summary>Compaction retains some entries that the snapshot covers, up to a count limit and a size limit.</summary>
[Trait("Row", "RP-8")]
public sealed class CompactionTests
{
    private static readonly int s_entryBytes = Logs.CreateEntry(1, 1).SizeBytes;

    [Fact]
    public void During_a_transfer_no_second_snapshot_is_sent_and_later_entries_are_kept()
    {
        var node = LeaderOfSlowFollower();
        Write(node, 200, 201, 202);
        node.Receive(node.Peer(3).Refuses(1, 9, 0, 0), node.Peer(3).Confirms(1, 0));
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(6, "the last entry of the transferred snapshot");
        node.Cluster.Transfers.ShouldBeEmpty();
        node.Cluster.Drop();
        Install(node, 6);
        node.Peer(3).Take<AppendEntries>().PreviousIndex.ShouldBe(6);
    }

    [Fact]
    public void A_slow_follower_cannot_prevent_compactions_forever()
    {
        var node = LeaderOfSlowFollower(o => o with { HeldEntries = 2 });
        Write(node, 200, 201, 202);
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(7);
        Install(node, 6);
        node.Cluster.Transfers.ShouldHaveSingleItem().Metadata.Index.ShouldBe(9, "its snapshot is too old by now");
    }

    [Theory]
    [InlineData(3, long.MaxValue, 6)]
    [InlineData(3, 100, 7)]
    [InlineData(3, 80, 7)]
    [InlineData(3, 79, 8)]
    [InlineData(3, 0, 9)]
    [InlineData(100, 120, 6)]
    public void Kept_entries_are_limited_in_number_and_size(int entries, long sizeBytes, long baseIndex)
    {
        s_entryBytes.ShouldBe(40);
        var node = Candidates.SettledLeader(3, o => o with { TrailingEntries = entries, TrailingSizeBytes = sizeBytes });
        Write(node, 1, 2, 3, 4, 5, 6, 7, 8);
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(baseIndex);
    }

    [Fact]
    public void Entries_kept_for_a_transfer_are_limited_in_size()
    {
        var node = LeaderOfSlowFollower(o => o with { HeldSizeBytes = (2 * s_entryBytes) + 1 });
        Write(node, 200, 201, 202);
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(7);
        node.Core.Log.SizeBytes.ShouldBe(2 * s_entryBytes);
        Install(node, 6);
        node.Cluster.Transfers.ShouldHaveSingleItem().Metadata.Index.ShouldBe(9, "its snapshot is too old by now");
        SlowFollower(node).OutgrewRetention.ShouldBeTrue("this flag triggers the warning");
    }

    [Fact]
    public void Low_retention_limits_for_transfers_do_not_reduce_the_trailing_entries()
    {
        var node = Candidates.SettledLeader(3, o => o with { TrailingEntries = 5, HeldEntries = 1, HeldSizeBytes = 1 });
        Write(node, 1, 2, 3, 4, 5, 6, 7, 8);
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(4);
    }

    [Fact]
    public void Entries_after_an_installed_snapshot_are_kept_until_the_follower_has_caught_up()
    {
        var node = LeaderOfSlowFollower();
        Write(node, 200, 201);
        Install(node, 6);
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(6, "the follower gets them next");
        Beat(node, CoreCluster.Timeout);
        node.Receive(node.Peer(3).Acknowledges(1, 7));
        Write(node, 202);
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(7, "the follower does not need acknowledged entries");
        node.Receive(node.Peer(3).Acknowledges(1, 9));
        Write(node, 203);
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(10, "it had caught up, so no entries are kept for it");
        node.Cluster.Transfers.ShouldBeEmpty();
    }

    [Fact]
    public void Entries_are_kept_for_a_silent_follower_only_until_its_connection_is_lost()
    {
        var node = LeaderOfSlowFollower();
        Write(node, 200);
        Install(node, 6);
        for (var beat = 0; beat < 10; beat++)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            node.Receive(node.Peer(2).Confirms(1, 0));
        }

        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(6, "entry 7 may still be crossing a slow link");
        node.Turn(new Unreachable(CoreCluster.Id(3)));
        Write(node, 201);
        node.TakeSnapshot();
        node.Core.Log.BaseIndex.ShouldBe(8);
    }

    [Fact]
    public void A_follower_that_falls_behind_because_of_a_lost_connection_causes_no_retention_warning()
    {
        var node = LeaderOfSlowFollower();
        SlowFollower(node).OutgrewRetention.ShouldBeFalse("this is the follower's first snapshot");
        Install(node, 6);
        Write(node, 200);
        node.TakeSnapshot();
        node.Receive(node.Peer(3).Confirms(1, 0));
        node.Turn(new Unreachable(CoreCluster.Id(3)));
        node.Receive(node.Peer(3).Confirms(1, 0));
        node.Receive(node.Peer(3).Refuses(1, 7, 6, 1));
        node.Cluster.Transfers.ShouldHaveSingleItem();
        SlowFollower(node).OutgrewRetention.ShouldBeFalse();
    }

    [Fact]
    public void A_failed_transfer_does_not_cause_a_warning()
    {
        var node = LeaderOfSlowFollower();
        node.Turn(new SnapshotFailed(CoreCluster.Id(3)));
        Beat(node, CoreCluster.Timeout * 2);
        node.Receive(node.Peer(3).Refuses(1, 6, 1, 1));
        node.Cluster.Transfers.ShouldHaveSingleItem();
        SlowFollower(node).OutgrewRetention.ShouldBeFalse();
    }

    private static Progress SlowFollower(CoreNode node) => node.Core.Followers.Single(follower => follower.Id == CoreCluster.Id(3));
}
