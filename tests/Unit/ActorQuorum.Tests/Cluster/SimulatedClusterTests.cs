using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Cluster;

/// <summary>Crashes and partitions in virtual time.</summary>
public sealed class SimulatedClusterTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [Trait("Row", "RN-9")]
    public void A_cluster_of_any_size_elects_one_leader_and_applies_a_write_on_all_members(int nodes)
    {
        var cluster = new SimulatedCluster(nodes, seed: 1);
        var leader = cluster.RunUntilLeader();
        Write(leader, cluster, "a", "1");
        cluster.RunUntilConverged();
        foreach (var node in cluster.Nodes) node.Content["a"].ShouldBe("1");

        // With this seed and three nodes, a follower's first reply is late. The leader must not mistake it for a sign of an empty
        // data directory, and skip the entries that it has appended in the meantime.
        foreach (var node in cluster.Nodes) node.LogTerms.ShouldBe(leader.LogTerms);
    }

    [Fact]
    [Trait("Row", "RN-3")]
    public void A_follower_forwards_requests_to_the_leader_and_relays_the_answers()
    {
        var cluster = new SimulatedCluster(3, seed: 2);
        var leader = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        var follower = cluster.Nodes.First(node => node != leader);
        Write(follower, cluster, "a", "1");
        Read(follower, cluster, "a").ShouldBe("1");
    }

    [Fact]
    public void The_next_leader_has_all_acknowledged_writes_of_a_crashed_leader()
    {
        var cluster = new SimulatedCluster(3, seed: 3);
        var first = cluster.RunUntilLeader();
        Write(first, cluster, "a", "1");
        cluster.Crash(first, CrashMode.LoseUnsynced);
        var second = cluster.RunUntilLeader();
        Read(second, cluster, "a").ShouldBe("1");
        cluster.Restart(first);
        cluster.RunUntilConverged();
        first.Content["a"].ShouldBe("1");
    }

    [Fact]
    [Trait("Row", "RN-3")]
    public void An_isolated_leader_answers_no_linearizable_read_and_steps_down()
    {
        var cluster = new SimulatedCluster(3, seed: 5);
        var old = cluster.RunUntilLeader();
        Write(old, cluster, "a", "old");
        cluster.Isolate(old);
        var read = cluster.Get(old, "a", timeoutSeconds: 2);
        cluster.RunUntil(() => cluster.Leader is { } leader && leader != old, "the majority elects another leader");
        Write(cluster.Leader!, cluster, "a", "new");
        cluster.RunUntil(() => read.IsEnded, "the read completes");
        read.Result.ShouldBeNull();
        old.Core.Role.ShouldNotBe(Role.Leader);
        cluster.Heal();
        Read(old, cluster, "a").ShouldBe("new");
    }

    [Fact]
    [Trait("Row", "CO-1")]
    public void An_isolated_node_returns_without_deposing_the_leader()
    {
        var cluster = new SimulatedCluster(3, seed: 6);
        var leader = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        var term = leader.Core.Term;
        cluster.Isolate(cluster.Nodes.First(node => node != leader));
        cluster.RunFor(10 * Second);
        cluster.Heal();
        cluster.RunFor(2 * Second);
        cluster.Leader.ShouldBe(leader);
        leader.Core.Term.ShouldBe(term);
    }

    [Fact]
    public void A_write_on_the_minority_side_is_never_acknowledged()
    {
        var cluster = new SimulatedCluster(5, seed: 7);
        var old = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        var companion = cluster.Nodes.First(node => node != old);
        var others = cluster.Nodes.Where(node => node != old && node != companion).Select(node => node.Name).ToArray();
        cluster.Partition([old.Name, companion.Name], others);
        var lost = cluster.Put(old, "a", "minority", timeoutSeconds: 3);
        cluster.RunUntil(() => cluster.Leader is { } leader && others.Contains(leader.Name), "the majority elects a leader");
        Write(cluster.Leader!, cluster, "a", "majority");
        cluster.RunUntil(() => lost.IsEnded, "the write completes");
        lost.Error.ShouldBe(QuorumError.OutcomeUnknown);
        cluster.Heal();
        cluster.RunUntilConverged();
        foreach (var node in cluster.Nodes) node.Content["a"].ShouldBe("majority");
    }

    [Fact]
    [Trait("Row", "CO-6")]
    public void A_write_without_a_known_leader_fails_without_effect()
    {
        var cluster = new SimulatedCluster(3, seed: 8);
        var leader = cluster.RunUntilLeader();
        var last = cluster.Nodes.First(node => node != leader);
        foreach (var node in cluster.Nodes.Where(node => node != last)) cluster.Crash(node);
        cluster.RunFor(2 * Second);
        var put = cluster.Put(last, "a", "1", timeoutSeconds: 1);
        cluster.RunUntil(() => put.IsEnded, "the write completes");
        put.Error.ShouldBe(QuorumError.NoLeader);
    }

    [Fact]
    public void A_paused_follower_does_not_depose_the_leader_when_it_resumes()
    {
        var cluster = new SimulatedCluster(3, seed: 10);
        var leader = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        var term = leader.Core.Term;
        cluster.Pause(cluster.Nodes.First(node => node != leader), 5 * Second);
        cluster.RunFor(8 * Second);
        leader.Core.Term.ShouldBe(term);
        cluster.Leader.ShouldBe(leader);
    }

    [Fact]
    [Trait("Row", "RN-5")]
    public void A_member_with_a_new_disk_votes_after_the_others_have_accepted_it()
    {
        var cluster = new SimulatedCluster(3, seed: 11);
        var leader = cluster.RunUntilLeader();
        Write(leader, cluster, "a", "1");
        var wiped = cluster.Nodes.First(node => node != leader);
        cluster.Crash(wiped);
        cluster.Wipe(wiped);
        cluster.Restart(wiped);
        wiped.Core.CanVote.ShouldBeFalse();
        cluster.RunUntil(() => wiped.Core.CanVote, "the others have accepted the new disk");
        var other = cluster.Nodes.First(node => node != cluster.Leader && node != wiped);
        cluster.Crash(other);
        Write(cluster.Leader!, cluster, "b", "2");
        wiped.Core.Log.LastIndex.ShouldBe(cluster.Leader!.Core.Log.LastIndex);
    }

    [Fact]
    [Trait("Row", "RN-5")]
    public void A_member_with_a_lost_disk_cannot_elect_a_member_that_lacks_committed_entries()
    {
        var cluster = new SimulatedCluster(3, seed: 12);
        var holder = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        var (wiped, stale) = (cluster.Nodes.First(node => node != holder), cluster.Nodes.Last(node => node != holder));
        cluster.Isolate(stale);
        Write(holder, cluster, "a", "1");
        cluster.Crash(holder);
        cluster.Crash(wiped);
        cluster.Wipe(wiped);
        cluster.Heal();
        cluster.Restart(wiped);
        cluster.RunFor(10 * Second);
        cluster.Leader.ShouldBeNull("the wiped member cannot vote, so the stale member cannot be elected");
        cluster.Restart(holder);
        Read(cluster.RunUntilLeader(), cluster, "a").ShouldBe("1");
        cluster.RunUntil(() => wiped.Core.CanVote, "the others have accepted the new disk");
    }

    [Fact]
    public void A_cluster_is_founded_only_when_all_initial_members_are_reachable()
    {
        var cluster = new SimulatedCluster(3, seed: 13);
        cluster.Crash(cluster["n3"]);
        cluster.RunFor(5 * Second);
        cluster.Leader.ShouldBeNull();
        cluster.Restart(cluster["n3"]);
        cluster.RunUntilLeader();
    }

    [Fact]
    [Trait("Row", "RN-5")]
    public void A_restarted_node_without_a_disk_does_not_vote_before_it_has_caught_up()
    {
        var cluster = new SimulatedCluster(3, seed: 14, options => options with { Storage = ActorQuorum.Configuration.StorageKind.Memory });
        var leader = cluster.RunUntilLeader();
        Write(leader, cluster, "a", "1");
        var restarted = cluster.Nodes.First(node => node != leader);
        cluster.Crash(restarted);
        cluster.Restart(restarted);
        restarted.Core.CanVote.ShouldBeFalse();
        restarted.Core.Log.LastIndex.ShouldBe(0);
        cluster.RunUntil(() => restarted.Core.CanVote, "the node has caught up");
        cluster.RunUntilConverged();
        restarted.Content["a"].ShouldBe("1");
    }

    [Fact]
    public void A_node_with_a_nearly_full_disk_refuses_writes_and_answers_reads()
    {
        var cluster = new SimulatedCluster(1, seed: 15, options => options with { Log = options.Log with { ReserveBytes = 1 << 20 } });
        var leader = cluster.RunUntilLeader();
        leader.Disk.CapacityBytes = 2 << 20;
        Write(leader, cluster, "a", "1");
        using (var ballast = leader.Disk.Open("data/ballast", create: true)) ballast.Append(new byte[1 << 20]);
        Write(leader, cluster, "b", "the write that finds the disk nearly full");
        var refused = cluster.Put(leader, "c", "3");
        cluster.RunUntil(() => refused.IsEnded, "the write completes");
        refused.Error.ShouldBe(QuorumError.NoSpace);
        Read(leader, cluster, "a").ShouldBe("1");
        leader.Disk.Delete("data/ballast");
        cluster.RunFor(Second);
        Write(leader, cluster, "d", "4");
    }

    [Fact]
    public void A_full_disk_stops_the_node_without_losing_acknowledged_writes()
    {
        var cluster = new SimulatedCluster(1, seed: 18, options => options with { Log = options.Log with { ReserveBytes = 0 } });
        var leader = cluster.RunUntilLeader();
        Write(leader, cluster, "a", "1");
        cluster.FillDisk(leader, freeBytes: 0);
        var lost = cluster.Put(leader, "b", "2");
        cluster.RunUntil(() => !leader.IsRunning, "the node stops itself");
        leader.Failure.ShouldBeOfType<DiskFullException>().Message.ShouldContain("full");
        lost.Result.ShouldBeNull();
        cluster.Crash(leader, CrashMode.LoseUnsynced);
        cluster.FillDisk(leader, long.MaxValue);
        cluster.Restart(leader);
        Read(cluster.RunUntilLeader(), cluster, "a").ShouldBe("1");
    }

    [Fact]
    public void A_failed_flush_stops_the_node_and_the_others_continue()
    {
        var cluster = new SimulatedCluster(3, seed: 16);
        var leader = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        leader.Disk.FailNextFlush();
        var put = cluster.Put(leader, "a", "1");
        cluster.RunUntil(() => !leader.IsRunning, "the leader stops itself");
        put.IsEnded.ShouldBeFalse("a failed node never acknowledges anything again");
        cluster.Crash(leader);
        Write(cluster.RunUntilLeader(), cluster, "b", "2");
    }

    [Theory]
    [InlineData(CrashMode.ProcessOnly)]
    [InlineData(CrashMode.LoseUnsynced)]
    public void Damage_in_the_last_batch_is_detected_after_an_idle_second(CrashMode mode)
    {
        var cluster = new SimulatedCluster(1, seed: 19);
        var node = cluster.RunUntilLeader();
        Write(node, cluster, "a", "1");
        cluster.RunFor(2 * Second);
        var size = node.RecordedLog!.SizeBytes;
        cluster.RunFor(10 * Second);
        node.RecordedLog.SizeBytes.ShouldBe(size, "an idle node writes the marker only once");

        cluster.Crash(node, mode);
        var (path, _) = node.Disk.FilesUnder(node.LogDirectory)[^1];
        node.Disk.FlipBit(path, node.RecordedLog.LastBatch.End - 1);

        Should.Throw<StorageDamagedException>(() => cluster.Restart(node));
    }

    private static void Write(SimulatedNode node, SimulatedCluster cluster, string key, string value)
    {
        var put = cluster.Put(node, key, value);
        cluster.RunUntil(() => put.IsEnded, $"put {key}");
        put.Error.ShouldBeNull(put.Message);
    }

    private static string? Read(SimulatedNode node, SimulatedCluster cluster, string key)
    {
        var get = cluster.Get(node, key);
        cluster.RunUntil(() => get.IsEnded, $"get {key}");
        get.Error.ShouldBeNull(get.Message);
        return get.Value;
    }
}
