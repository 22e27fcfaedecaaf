using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>Raft §5.3, leader side: batching, the limit on messages in flight, and retransmission.</summary>
public sealed class PipelineTests
{
    [Fact]
    public void Each_follower_gets_one_append_per_turn_before_it_is_durable_on_the_leader()
    {
        var node = Candidates.SettledLeader(3);
        node.Propose(1, 2, 3, 4, 5);
        foreach (var number in new[] { 2, 3 }) node.Peer(number).Take<AppendEntries>().Entries.Length.ShouldBe(5);
        node.Disk.ShouldHaveSingleItem().Entries.Length.ShouldBe(5);
    }

    [Fact]
    public void The_next_append_does_not_wait_for_the_previous_reply()
    {
        var node = Candidates.SettledLeader(3);
        for (var id = 1; id <= 3; id++) node.Propose(id);
        var appends = node.Peer(2).Take().Cast<AppendEntries>().ToList();
        appends.Select(a => a.PreviousIndex).ShouldBe([1, 2, 3]);
        appends.ShouldAllBe(a => a.Entries.Length == 1);
    }

    [Fact]
    public void The_number_of_appends_in_flight_is_limited()
    {
        var node = Candidates.SettledLeader(3, o => o with { AppendWindow = 3 });
        for (var id = 1; id <= 10; id++) node.Propose(id);
        node.Peer(2).Take().Count.ShouldBe(3);
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        var append = node.Peer(2).Take<AppendEntries>();
        append.PreviousIndex.ShouldBe(4);
        append.Entries.Length.ShouldBe(7, "all waiting entries are sent in one batch");
        node.Propose(11);
        node.Peer(2).Take().ShouldBeEmpty();
    }

    [Fact]
    public void The_entries_in_flight_are_limited_in_size()
    {
        var size = Logs.CreateEntry(1, 1).SizeBytes;
        var node = Candidates.SettledLeader(3, o => o with { AppendSizeBytes = size, AppendWindowBytes = size * 2 });
        node.Propose(1, 2, 3, 4, 5);
        node.Peer(2).Take().Count.ShouldBe(2);
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.Peer(2).Take<AppendEntries>().PreviousIndex.ShouldBe(3);
        node.Peer(2).Take().ShouldBeEmpty();
    }

    [Fact]
    public void A_batch_is_limited_in_size_but_has_at_least_one_entry()
    {
        var size = Logs.CreateEntry(1, 1).SizeBytes;
        var node = Candidates.SettledLeader(3, o => o with { AppendSizeBytes = size * 2 });
        node.Propose(1, 2, 3, 4, 5);
        node.Peer(2).Take().Cast<AppendEntries>().Select(a => a.Entries.Length).ShouldBe([2, 2, 1]);
        node.Turn(new Propose(6, new byte[size * 9]));
        node.Peer(2).Take<AppendEntries>().Entries.ShouldHaveSingleItem().Payload.Length.ShouldBe(size * 9);
    }

    [Fact]
    public void A_new_leader_sends_one_message_and_waits_for_the_reply()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeLeader(node);
        node.Propose(1);
        node.Propose(2);
        node.Peer(2).Take().ShouldBeEmpty();
        node.Receive(node.Peer(2).Acknowledges(1, 1));
        node.Peer(2).Take<AppendEntries>().Entries.Length.ShouldBe(2, "the entries since the first message");
    }

    [Fact]
    public void A_lost_append_leaves_a_gap_that_is_refused_and_filled()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Drop(m => m.To == cluster[2].Id);
        leader.Propose(2);
        cluster.Settle();
        cluster[2].LogTerms.Length.ShouldBe(3);
        leader.Core.Followers[0].MatchIndex.ShouldBe(3);
    }

    [Fact]
    public void When_all_appends_are_lost_the_follower_is_probed_again()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Propose(1);
        leader.Propose(2);
        cluster.Drop(m => m.To == cluster[2].Id);
        cluster.Run(CoreCluster.Timeout * 2);
        cluster[2].LogTerms.Length.ShouldBe(3);
        cluster[2].CommitIndex.ShouldBe(3);
    }

    [Fact]
    public void When_all_acknowledgements_are_lost_the_follower_is_probed_again()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Deliver(m => m.To != leader.Id);
        foreach (var node in cluster.Nodes) node.Sync();
        cluster.Drop(m => m.To == leader.Id);
        leader.CommitIndex.ShouldBe(1);
        cluster.Run(CoreCluster.Timeout * 2);
        leader.CommitIndex.ShouldBe(2);
    }

    [Fact]
    public void A_lost_probe_is_sent_again_once_the_follower_answers_a_heartbeat()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeLeader(node);
        node.Receive(node.Peer(2).Confirms(1, 0));
        node.Peer(2).Take<AppendEntries>().PreviousIndex.ShouldBe(0);
    }

    [Fact]
    public void Late_acknowledgements_do_not_cause_retransmissions()
    {
        var node = Candidates.SettledLeader(3);
        node.Propose(1, 2, 3);
        node.Peer(2).Take();
        var probes = new List<AppendEntries>();
        for (var beat = 0; beat < 20; beat++)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            node.Receive(node.Peer(2).Confirms(1, beat));
            node.Receive(node.Peer(3).Confirms(1, beat));
            probes.AddRange(node.Peer(2).Take().OfType<AppendEntries>());
        }

        probes.ShouldAllBe(a => a.Entries.IsEmpty && a.PreviousIndex == 4);
        probes.Count.ShouldBeInRange(1, 4);
    }

    [Fact]
    public void After_a_lost_connection_the_leader_resumes_from_the_match_index()
    {
        var node = Candidates.SettledLeader(3);
        node.Propose(1);
        node.Propose(2);
        node.Peer(2).Take();
        node.Turn(new Unreachable(CoreCluster.Id(2)));
        node.Propose(3);
        node.Peer(2).Take().ShouldBeEmpty();
        node.Receive(node.Peer(2).Confirms(1, 1));
        var append = node.Peer(2).Take<AppendEntries>();
        append.PreviousIndex.ShouldBe(1);
        append.Entries.Length.ShouldBe(3);
    }

    [Fact]
    public void A_silent_follower_gets_no_entries()
    {
        var node = Candidates.SettledLeader(3);
        for (var beat = 0; beat < 10; beat++)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            node.Receive(node.Peer(3).Confirms(1, beat));
        }

        node.Peer(2).Take();
        node.Turn(new Unreachable(CoreCluster.Id(2)));
        node.Propose(1);
        node.Peer(2).Take().ShouldBeEmpty();
    }

    [Fact]
    public void Up_to_date_followers_share_one_batch()
    {
        var node = Candidates.SettledLeader(3);
        node.Propose(1, 2);
        var appends = node.Cluster.Sent<AppendEntries>().ToList();
        appends.Count.ShouldBe(2);
        (appends[0].Entries == appends[1].Entries).ShouldBeTrue("the entries are copied only once");
    }
}
