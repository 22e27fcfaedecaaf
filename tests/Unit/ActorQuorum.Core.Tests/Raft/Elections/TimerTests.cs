using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Elections;

/// <summary>Election and heartbeat deadlines. After a pause, a node handles its queued messages before it times out.</summary>
[Trait("Kind", "gate")]
public sealed class TimerTests
{
    [Fact]
    public void A_leader_sends_one_heartbeat_per_interval_whatever_the_length_of_a_tick()
    {
        var node = Candidates.SettledLeader(3);
        node.Cluster.Drop();
        var tick = CoreCluster.Heartbeat * 0.6;
        for (var ticks = 0; ticks < 10; ticks++)
        {
            node.Cluster.Now += tick;
            node.Tick();
            node.Receive(node.Peer(2).Confirms(node.Term, ticks), node.Peer(3).Confirms(node.Term, ticks));
        }

        // Ten ticks last as long as six heartbeats. If each heartbeat were scheduled from the last tick, there would be only five.
        node.Cluster.Sent<Heartbeat>(beat => beat.To == CoreCluster.Id(2)).Count().ShouldBe(6);
    }

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    [Fact]
    public void A_paused_follower_reads_its_leaders_messages_before_it_starts_an_election()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        var paused = cluster[2];
        cluster.Run(TimeSpan.FromSeconds(1));
        paused.IsUp = false;
        cluster.Run(Pause);
        paused.IsUp = true;
        var changes = paused.RoleChanges.Count;
        cluster.Run(TimeSpan.FromSeconds(1));
        paused.RoleChanges.Count.ShouldBe(changes);
        paused.Core.Leader.ShouldBe(leader.Id);
        leader.Term.ShouldBe(1);
    }

    [Fact]
    public void A_paused_follower_waits_a_whole_timeout_after_the_pause()
    {
        var node = CoreCluster.Of(3, _ => [], _ => 1)[1];
        node.Receive(node.Peer(2).Beats(1));
        node.Cluster.Now += Pause;
        node.Tick();
        node.Role.ShouldBe(Role.Follower);
        node.Cluster.Advance(CoreCluster.Timeout - CoreCluster.TickTime, node);
        node.Role.ShouldBe(Role.Follower);
        node.Cluster.Advance(CoreCluster.Timeout, node);
        node.Role.ShouldBe(Role.PreCandidate);
    }

    [Fact]
    public void A_paused_leader_reads_the_replies_from_its_followers_before_it_steps_down()
    {
        var node = Candidates.SettledLeader(3);
        node.Cluster.Now += Pause;
        node.Tick();
        node.Role.ShouldBe(Role.Leader);
        node.Cluster.Advance(CoreCluster.TickTime * 2, node);
        node.Receive(node.Peer(2).Confirms(1, 1));
        node.Cluster.Advance(CoreCluster.Timeout, node);
        node.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void A_paused_leader_without_replies_steps_down()
    {
        var node = Candidates.SettledLeader(3);
        node.Cluster.Now += Pause;
        node.Cluster.Advance(CoreCluster.Timeout + CoreCluster.TickTime, node);
        node.Role.ShouldBe(Role.Follower);
    }

    [Fact]
    public void A_leader_that_was_paused_during_an_election_follows_the_new_leader()
    {
        var cluster = CoreCluster.Of(3);
        var old = cluster.Elect(1);
        old.IsUp = false;
        cluster.Run(TimeSpan.FromSeconds(3));
        old.IsUp = true;
        old.Read(1);
        cluster.Run(TimeSpan.FromSeconds(1));
        old.Role.ShouldBe(Role.Follower);
        old.Reads.ShouldBeEmpty();
        old.Core.Leader.ShouldBe(cluster.Nodes.Single(n => n.Role == Role.Leader).Id);
    }

    [Fact]
    public void A_node_with_late_ticks_still_starts_elections_and_steps_down()
    {
        var node = CoreCluster.Of(3)[1];
        LateTicks(node);
        node.Role.ShouldBe(Role.PreCandidate, "a slow node is not treated as paused");

        node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        LateTicks(node);
        node.Role.ShouldNotBe(Role.Leader);
    }

    [Fact]
    public void A_leader_with_repeated_pauses_and_no_replies_steps_down()
    {
        var node = Candidates.SettledLeader(3);
        for (var stall = 0; stall < 10; stall++)
        {
            node.Cluster.Now += CoreCluster.Timeout - CoreCluster.TickTime;
            node.Tick();
            node.Cluster.Advance(CoreCluster.TickTime, node);
        }

        node.Role.ShouldNotBe(Role.Leader);
    }

    private static void LateTicks(CoreNode node)
    {
        for (var tick = 0; tick < 20; tick++)
        {
            node.Cluster.Now += CoreCluster.Timeout * 2 / 3;
            node.Tick();
        }
    }
}
