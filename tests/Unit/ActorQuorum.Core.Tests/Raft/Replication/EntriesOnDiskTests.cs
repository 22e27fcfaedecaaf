using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>The core keeps only its newest entries in memory, and asks the disk for the others.</summary>
public sealed class EntriesOnDiskTests
{
    [Fact]
    public void Entries_that_have_left_the_memory_are_read_once_and_then_applied()
    {
        var node = Follower();
        node.Receive(node.Peer(2).Appends(1, 4, 1, [], commit: 3));
        node.Tick();
        node.Applied.ShouldBeEmpty();
        node.LogReads.ShouldBe([new(MemberId.None, 1, 4)]);
        node.AnswerReads();
        Logs.Text(node.Applied).ShouldBe(Logs.Text(Logs.Of(1, 1, 1)));
        node.LogReads.ShouldBeEmpty();
    }

    [Fact]
    public void An_entry_that_was_replaced_after_it_was_read_is_read_again()
    {
        var node = Follower();
        node.Receive(node.Peer(2).Appends(1, 4, 1, [], commit: 2));
        node.AnswerReads();
        node.Receive(node.Peer(3).Appends(2, 2, 1, [2, 2]));
        node.Sync();
        node.Receive(node.Peer(3).Appends(2, 4, 2, [], commit: 4));
        node.AnswerReads();
        Logs.Text(node.Applied).ShouldBe(Logs.Text(Logs.Of(1, 1, 2, 2)));
    }

    [Fact]
    public void A_follower_that_is_behind_is_served_from_the_disk()
    {
        var cluster = CoreCluster.Of(3, number => number == 3 ? [1] : [1, 1, 1, 1], configure: o => o with { LogMemoryBytes = 1 });
        var leader = cluster.Elect(1);
        cluster[3].DurableIndex.ShouldBe(1);
        leader.LogReads.ShouldContain(read => read.Reader == cluster[3].Id && read.From == 2);
        cluster.RunUntil(() =>
        {
            leader.AnswerReads();
            return cluster[3].DurableIndex == leader.DurableIndex;
        });
        Logs.Text(cluster[3].Entries).ShouldBe(Logs.Text(leader.Entries));
        leader.Transfers.ShouldBeEmpty();
    }

    /// <summary>Member 1, which has four entries on its disk and none in memory.</summary>
    private static CoreNode Follower()
    {
        var node = CoreCluster.Of(3, _ => [1, 1, 1, 1], configure: o => o with { LogMemoryBytes = 1 })[1];
        node.Tick();
        node.Core.Log.FirstLoadedIndex.ShouldBe(5);
        return node;
    }
}
