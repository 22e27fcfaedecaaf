using ActorQuorum.Configuration;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Tests.Simulation;

[Trait("Row", "RP-8")]
public sealed class SnapshotTests
{
    private static readonly SnapshotOptions s_frequentSnapshots =
        new() { Entries = 40, TrailingEntries = 10, ChunkSizeBytes = 256, RateBytes = 1 << 20 };

    [Fact]
    public void Each_node_takes_snapshots_and_compacts_its_log()
    {
        var cluster = Cluster(seed: 1);
        Fill(cluster, 200);

        foreach (var node in cluster.Nodes)
        {
            node.SnapshotIndex.ShouldBeGreaterThan(100);
            node.LogBaseIndex.ShouldBe(node.SnapshotIndex - 10);
            node.Content.Count.ShouldBe(200);
        }

        cluster.Coverage.Snapshots.ShouldBeGreaterThan(9);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_node_starts_from_its_snapshot_and_the_later_entries()
    {
        var cluster = Cluster(seed: 2);
        Fill(cluster, 200);
        foreach (var node in cluster.Nodes) cluster.Crash(node, CrashMode.LoseUnsynced);
        foreach (var node in cluster.Nodes) cluster.Restart(node);
        foreach (var node in cluster.Nodes) node.AppliedIndex.ShouldBe(node.SnapshotIndex);

        Fill(cluster, 20, "again");
        foreach (var node in cluster.Nodes) node.Content.Count.ShouldBe(220);
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(StorageKind.Disk)]
    [InlineData(StorageKind.Memory)]
    public void A_follower_that_was_stopped_too_long_gets_a_snapshot(StorageKind storage)
    {
        var cluster = Cluster(seed: 3, storage);
        var laggingNode = IsolateFollower(cluster);
        Fill(cluster, 300, "meanwhile", laggingNode);
        cluster.Leader!.LogBaseIndex.ShouldBeGreaterThan(laggingNode.CommitIndex);
        cluster.Heal();
        cluster.RunUntilConverged(20);

        laggingNode.LogBaseIndex.ShouldBeGreaterThan(100);
        cluster.Coverage.Installs.ShouldBe(1);
        laggingNode.Digest.ShouldBe(cluster.Leader!.Digest);
        Fill(cluster, 20, "again");
        laggingNode.Digest.ShouldBe(cluster.Leader!.Digest);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void Heartbeats_continue_during_a_snapshot_transfer()
    {
        var cluster = Cluster(seed: 4, rateBytes: 20_000);
        var laggingNode = IsolateFollower(cluster);
        FillUntilCompacted(cluster, laggingNode);
        cluster.Heal();
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.RunUntilLeader();
        var elections = cluster.Coverage.Elections;
        var startedAt = cluster.Now;
        cluster.RunUntilConverged(60);

        (cluster.Now - startedAt).ShouldBeGreaterThan(TimeSpan.FromSeconds(2), "the rate of the transfer was limited");
        cluster.Coverage.Elections.ShouldBe(elections);
        cluster.Coverage.Installs.ShouldBe(1);
    }

    /// <summary>
    /// Heartbeats and snapshots share a 100 Mbit/s connection. The second case shows that the simulator models this: its chunk
    /// takes longer to send than an election timeout.
    /// </summary>
    [Theory]
    [Trait("Length", "long")]
    [InlineData(64 << 10, true)]
    [InlineData(16 << 20, false)]
    public void A_snapshot_does_not_delay_heartbeats_unless_its_chunks_are_huge(int chunkBytes, bool isLeaderHeard)
    {
        var cluster = new SimulatedCluster(
            3, seed: 13, node => node with { Snapshot = new() { Entries = 40, TrailingEntries = 10, ChunkSizeBytes = chunkBytes } });
        cluster.RunUntilLeader();
        var laggingNode = cluster.Nodes.First(node => node != cluster.Leader);
        cluster.Isolate(laggingNode);
        Fill(cluster, 100, "meanwhile", laggingNode, valueBytes: 100_000);
        cluster.Heal();
        cluster.RunUntil(() => laggingNode.Role == Role.Follower, "the node has a leader");
        cluster.RunUntil(
            () => laggingNode.Role != Role.Follower || cluster.Coverage.Installs > 0, "the snapshot arrives or the leader is lost", 60);

        (laggingNode.Role == Role.Follower).ShouldBe(isLeaderHeard);
    }

    [Fact]
    public void Truncated_and_damaged_chunks_are_sent_again()
    {
        var cluster = Cluster(seed: 5);
        var laggingNode = IsolateFollower(cluster);
        Fill(cluster, 300, "meanwhile", laggingNode, valueBytes: 200);
        cluster.Heal();
        (cluster.Network.SnapshotCutPerThousand, cluster.Network.CorruptedPerThousand) = (20, 20);
        cluster.RunUntilConverged(60);

        cluster.Coverage.ChunksDamaged.ShouldBeGreaterThan(0);
        cluster.Coverage.SnapshotsCut.ShouldBeGreaterThan(0);
        cluster.Coverage.Installs.ShouldBe(1);
        laggingNode.Digest.ShouldBe(cluster.Leader!.Digest);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_snapshot_that_the_sender_misread_is_rejected_and_requested_again()
    {
        var cluster = Cluster(seed: 12);
        var laggingNode = IsolateFollower(cluster);
        Fill(cluster, 300, "meanwhile", laggingNode);
        cluster.Heal();
        cluster.Network.MisreadPerThousand = 1000;
        cluster.RunUntil(() => cluster.Coverage.ChunksMisread > 100, "many chunks were misread", 60);
        cluster.RunFor(TimeSpan.FromSeconds(5));
        cluster.Coverage.Installs.ShouldBe(0);

        cluster.Network.MisreadPerThousand = 0;
        cluster.RunUntilConverged(60);
        cluster.Coverage.Installs.ShouldBe(1);
        laggingNode.Digest.ShouldBe(cluster.Leader!.Digest);
    }

    [Fact]
    [Trait("Length", "long")]
    public void A_transfer_resumes_after_the_receiver_crashes()
    {
        var cluster = Cluster(seed: 6, rateBytes: 30_000);
        var laggingNode = IsolateFollower(cluster);
        FillUntilCompacted(cluster, laggingNode);
        cluster.Heal();
        cluster.RunUntil(() => PartBytes(laggingNode) > 30_000, "a part has arrived", 60);
        cluster.Crash(laggingNode, CrashMode.ProcessOnly);
        var bytesBeforeRestart = PartBytes(laggingNode);
        cluster.Restart(laggingNode);
        cluster.RunUntil(() => PartBytes(laggingNode) > bytesBeforeRestart, "the transfer resumes", 20);
        cluster.RunUntilConverged(60);

        cluster.Coverage.Installs.ShouldBe(1);
        laggingNode.Digest.ShouldBe(cluster.Leader!.Digest);
    }

    [Fact]
    [Trait("Length", "long")]
    public void The_next_leader_continues_a_transfer()
    {
        var cluster = Cluster(seed: 10, rateBytes: 30_000);
        var laggingNode = IsolateFollower(cluster);
        FillUntilCompacted(cluster, laggingNode);
        cluster.Heal();
        cluster.RunUntil(() => PartBytes(laggingNode) > 30_000, "a part has arrived", 60);
        var oldLeader = cluster.Leader!;
        cluster.HandOver(oldLeader);
        cluster.RunUntil(() => cluster.Leader is { } leader && leader != oldLeader, "a new leader is elected", 20);
        var lateReplies = 0;
        cluster.RunFor(TimeSpan.FromMilliseconds(100));
        cluster.Drop(message =>
        {
            // The receiver replies to every snapshot message, so a reply means that the old leader is still sending.
            if (message is { Kind: "SnapshotProgress" } && message.To == oldLeader.Name) lateReplies++;
            return false;
        });
        cluster.RunUntilConverged(60);

        lateReplies.ShouldBe(0);
        cluster.Coverage.Installs.ShouldBe(1);
        laggingNode.Digest.ShouldBe(cluster.Leader!.Digest);
    }

    [Fact]
    public void An_acknowledged_snapshot_is_not_offered_again()
    {
        var cluster = Cluster(seed: 11);
        var laggingNode = IsolateFollower(cluster);
        Fill(cluster, 300, "meanwhile", laggingNode);
        cluster.Heal();
        var (answers, lateReplies) = (0, 0);
        cluster.Drop(message =>
        {
            if (message.Kind != "SnapshotProgress") return false;
            if (cluster.Coverage.Installs > 0) lateReplies++;
            return answers++ > 0;
        });
        cluster.RunUntilConverged(60);
        cluster.RunFor(TimeSpan.FromSeconds(20));

        answers.ShouldBeGreaterThan(1, "the acknowledgement was lost");
        lateReplies.ShouldBe(0, "a repeated offer would have caused a reply");
        cluster.Coverage.Installs.ShouldBe(1);
    }

    [Fact]
    public void A_node_with_a_new_disk_gets_a_snapshot_and_votes_again()
    {
        var cluster = Cluster(seed: 7);
        Fill(cluster, 200);
        var wipedNode = cluster.Nodes.First(node => node != cluster.Leader);
        cluster.Crash(wipedNode);
        cluster.Wipe(wipedNode);
        cluster.Restart(wipedNode);
        cluster.RunUntilConverged(30);
        cluster.RunUntil(() => wipedNode.CanVote, "the node can vote again", 20);

        wipedNode.LogBaseIndex.ShouldBeGreaterThan(100);
        wipedNode.Digest.ShouldBe(cluster.Leader!.Digest);
    }

    [Fact]
    public void A_full_disk_prevents_a_snapshot_but_does_not_stop_the_node()
    {
        var cluster = Cluster(seed: 8, entries: 100);
        Fill(cluster, 80, valueBytes: 1000);
        var node = cluster.Nodes.First(node => node != cluster.Leader);
        cluster.FillDisk(node, 60_000);
        Fill(cluster, 25, "more", valueBytes: 10);
        cluster.RunFor(TimeSpan.FromSeconds(1));
        node.IsRunning.ShouldBeTrue(node.Failure?.ToString());
        node.SnapshotIndex.ShouldBe(0);
        cluster.FillDisk(node, long.MaxValue);
        Fill(cluster, 120, "then", valueBytes: 10);
        node.SnapshotIndex.ShouldBeGreaterThan(100);
    }

    [Fact]
    public void A_snapshot_that_differs_from_the_log_is_detected()
    {
        var cluster = Cluster(seed: 9);
        Fill(cluster, 30);
        cluster.Nodes[0].PutBypassingLog("nobody put this");
        Should.Throw<GuaranteeViolationException>(() => Fill(cluster, 60, "more")).Message.ShouldContain("SnapshotEqualsLog");
    }

    private static SimulatedNode IsolateFollower(SimulatedCluster cluster)
    {
        Fill(cluster, 10);
        var follower = cluster.Nodes.First(node => node != cluster.Leader);
        cluster.Isolate(follower);
        return follower;
    }

    private static SimulatedCluster Cluster(
        ulong seed, StorageKind storage = StorageKind.Disk, long rateBytes = 1 << 20, int entries = 40)
    {
        var cluster = new SimulatedCluster(
            3, seed, node => node with
            {
                Storage = storage,
                Snapshot = s_frequentSnapshots with { RateBytes = rateBytes, Entries = entries },
                Log = node.Log with { SegmentSizeBytes = 4096, ReserveBytes = 20_000 },
            });
        cluster.RunUntilLeader();
        return cluster;
    }

    /// <summary>Writes until the leader has compacted entries that the node still needs. The rate limit makes this slow.</summary>
    private static void FillUntilCompacted(SimulatedCluster cluster, SimulatedNode laggingNode)
    {
        for (var i = 0; i == 0 || cluster.Leader!.LogBaseIndex <= 250; i++)
        {
            Fill(cluster, 100, $"meanwhile{i}-", laggingNode, valueBytes: 300);
            cluster.RunFor(TimeSpan.FromSeconds(60));
        }

        laggingNode.CommitIndex.ShouldBeLessThan(250);
    }

    private static void Fill(
        SimulatedCluster cluster, int puts, string prefix = "key", SimulatedNode? excludedNode = null, int valueBytes = 20)
    {
        for (var i = 0; i < puts; i++)
        {
            var leader = cluster.Leader is { } found && found != excludedNode ? found : cluster.Nodes.First(node => node != excludedNode);
            var put = cluster.Put(leader, $"{prefix}{i}", new string('v', valueBytes), timeoutSeconds: 10);
            cluster.RunUntil(() => put.IsEnded, $"put {i}", 20);
        }

        cluster.RunFor(TimeSpan.FromSeconds(1));
        if (excludedNode is null) cluster.RunUntilConverged();
    }

    private static long PartBytes(SimulatedNode node) =>
        node.Disk.FilesUnder(Path.Combine("data", "snapshots"))
            .Where(file => file.Path.EndsWith(".part", StringComparison.Ordinal))
            .Sum(file => (long)file.Length);
}
