using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class SimulatedFaultTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void A_one_way_partition_stops_one_direction_only()
    {
        var (cluster, leader, follower) = StartThreeNodes(seed: 1);
        cluster.CutOneWay(leader, follower);
        Write(cluster, leader);
        cluster.RunFor(Second / 10);
        follower.CommitIndex.ShouldBeLessThan(leader.CommitIndex);
        cluster.Heal();
        cluster.RunUntilConverged();
    }

    [Fact]
    public void Messages_that_match_a_drop_rule_do_not_arrive()
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 2);
        cluster.Drop(message => message.Kind == "AppendEntries");
        var put = cluster.Put(leader, "a", "1");
        cluster.RunFor(Second);
        put.IsEnded.ShouldBeFalse("nothing is replicated");
        cluster.Drop(null);
        cluster.RunUntil(() => put.IsEnded, "the write completes");
        put.Error.ShouldBeNull();
    }

    [Fact]
    public void Duplicated_messages_are_harmless()
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 3);
        cluster.Duplicate(_ => true);
        Write(cluster, leader);
        cluster.RunUntilConverged();
    }

    [Fact]
    public void A_delayed_message_also_delays_the_following_ones()
    {
        var (cluster, leader, follower) = StartThreeNodes(seed: 4);
        cluster.Delay(message => message.To == follower.Name && message.Kind == "AppendEntries" ? Second / 5 : TimeSpan.Zero);
        Write(cluster, leader);
        follower.LogTerms.Count.ShouldBeLessThan(leader.LogTerms.Count);
        cluster.RunFor(Second / 2);
        follower.LogTerms.ShouldBe(leader.LogTerms);
    }

    [Fact]
    public void A_slow_disk_delays_writes_but_not_reads_or_heartbeats()
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 5);
        Write(cluster, leader);
        foreach (var node in cluster.Nodes) node.DiskLatency = new DiskLatency(Second * 0.3, Second * 0.5);
        var put = cluster.Put(leader, "a", "slow", timeoutSeconds: 20);
        var get = cluster.Get(leader, "a");
        cluster.RunUntil(() => get.IsEnded, "the read completes", withinSeconds: 0.5);
        get.Value.ShouldBe("1");
        put.IsEnded.ShouldBeFalse();
        var term = leader.Term;
        cluster.RunUntil(() => put.IsEnded, "the write completes", withinSeconds: 20);
        leader.Term.ShouldBe(term, "no heartbeat was late");
    }

    [Fact]
    public void A_leader_with_a_hanging_disk_transfers_its_leadership()
    {
        var (cluster, leader, follower) = StartThreeNodes(seed: 11);
        leader.DiskLatency = new DiskLatency(Second * 60, Second * 61);
        var stuck = cluster.Put(leader, "a", "stuck", timeoutSeconds: 2);
        cluster.RunUntil(() => cluster.Leader is { } other && other != leader, "a new leader is elected");
        cluster.RunUntil(() => stuck.IsEnded, "the write completes");
        ShouldSucceed(cluster, cluster.Put(follower, "b", "2"));
    }

    [Fact]
    public void A_command_whose_entry_was_overwritten_is_retried_immediately()
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 15);
        cluster.Isolate(leader);
        var put = cluster.Put(leader, "a", "1", timeoutSeconds: 60);
        cluster.RunUntil(() => cluster.Leader is { } other && other != leader, "a new leader is elected");
        cluster.Heal();
        cluster.RunUntil(() => put.IsEnded, "the write completes", withinSeconds: 2);
        put.Error.ShouldBeNull(put.Message);
    }

    [Fact]
    public void Clock_drift_does_not_affect_results()
    {
        var (cluster, leader, follower) = StartThreeNodes(seed: 6);
        leader.ClockDriftPerMillion = 50_000;
        follower.ClockDriftPerMillion = -50_000;
        cluster.RunFor(10 * Second);
        Write(cluster, cluster.RunUntilLeader());
        cluster.RunUntilConverged();
    }

    [Fact]
    public void A_compare_and_set_changes_a_key_only_if_it_has_the_expected_value()
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 7);
        ShouldSucceed(cluster, cluster.CompareAndSet(leader, "a", null, "1"));
        ShouldSucceed(cluster, cluster.CompareAndSet(leader, "a", "other", "2"));
        ShouldSucceed(cluster, cluster.CompareAndSet(leader, "a", "1", "3"));
        leader.Content["a"].ShouldBe("3");
        ShouldSucceed(cluster, cluster.Delete(leader, "a"));
        leader.Content.ContainsKey("a").ShouldBeFalse();
    }

    [Fact]
    public void A_client_whose_node_crashes_learns_that_the_outcome_is_unknown()
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 8);
        var put = cluster.Put(leader, "a", "1");
        cluster.Crash(leader, CrashMode.LoseUnsynced);
        put.Error.ShouldBe(QuorumError.OutcomeUnknown);
    }

    [Theory]
    [InlineData(CrashMode.ProcessOnly)]
    [InlineData(CrashMode.LoseUnsynced)]
    [InlineData(CrashMode.KeepAll)]
    [InlineData(CrashMode.Tear)]
    [InlineData(CrashMode.Sectors)]
    public void Acknowledged_writes_survive_any_kind_of_crash(CrashMode mode)
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 9);
        Write(cluster, leader);
        foreach (var node in cluster.Nodes) cluster.Crash(node, mode);
        foreach (var node in cluster.Nodes) cluster.Restart(node);
        cluster.RunUntilLeader().Content["a"].ShouldBe("1");
    }

    [Fact]
    public void A_leadership_transfer_advances_the_term_by_one()
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 12);
        var term = leader.Term;
        cluster.HandOver(leader);
        cluster.RunUntil(() => cluster.Leader is { } other && other != leader, "a new leader is elected", withinSeconds: 0.2);
        cluster.Leader!.Term.ShouldBe(term + 1);
        leader.IsRunning.ShouldBeTrue();
    }

    [Fact]
    public void A_stopped_node_restarts_with_all_its_data()
    {
        var (cluster, leader, follower) = StartThreeNodes(seed: 13);
        Write(cluster, leader);
        cluster.RunUntilConverged();
        cluster.Stop(follower);
        cluster.RunUntil(() => !follower.IsRunning, "the follower has stopped");
        follower.Failure.ShouldBeNull();
        cluster.Coverage.CleanStops.ShouldBe(1);
        cluster.Restart(follower);
        follower.LogTerms.ShouldBe(leader.LogTerms);
    }

    [Fact]
    public void A_CPU_starved_node_is_slow_but_correct()
    {
        var (cluster, leader, follower) = StartThreeNodes(seed: 14);
        var startedAt = cluster.Now;
        Write(cluster, leader);
        var normalLatency = cluster.Now - startedAt;
        leader.MaxTurnDelay = Second / 20;
        startedAt = cluster.Now;
        var get = cluster.Get(leader, "a");
        ShouldSucceed(cluster, get);
        get.Value.ShouldBe("1");
        (cluster.Now - startedAt).ShouldBeGreaterThan(normalLatency);
        leader.MaxTurnDelay = TimeSpan.Zero;
        ShouldSucceed(cluster, cluster.Put(follower, "b", "2"));
    }

    [Fact]
    public void A_running_node_can_neither_be_started_nor_wiped()
    {
        var (cluster, leader, _) = StartThreeNodes(seed: 10);
        Should.Throw<InvalidOperationException>(() => cluster.Restart(leader));
        Should.Throw<InvalidOperationException>(() => cluster.Wipe(leader));
    }

    private static (SimulatedCluster Cluster, SimulatedNode Leader, SimulatedNode Follower) StartThreeNodes(ulong seed)
    {
        var cluster = new SimulatedCluster(3, seed);
        var leader = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        return (cluster, leader, cluster.Nodes.First(node => node != leader));
    }

    private static void Write(SimulatedCluster cluster, SimulatedNode node) => ShouldSucceed(cluster, cluster.Put(node, "a", "1"));

    private static void ShouldSucceed(SimulatedCluster cluster, SimulatedRequest request)
    {
        cluster.RunUntil(() => request.IsEnded, "the request completes");
        request.Error.ShouldBeNull(request.Message);
    }
}
