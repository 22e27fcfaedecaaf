using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.Tests.Lsm;

/// <summary>Simulated nodes merge, transfer, repair and free their index files.</summary>
public sealed class IndexMaintenanceTests
{
    private SimulatedCluster _cluster = null!;
    private SimulatedNode _leader = null!;
    private SimulatedNode _follower = null!;
    private int _chunks;

    [Theory]
    [Trait("Length", "long")]
    [InlineData(false, 1, 18)]
    [InlineData(true, 30, 60)]
    public void A_member_gets_only_the_changes_that_it_lacks_unless_they_are_compacted(bool compacts, int minChunks, int maxChunks)
    {
        Start();
        _cluster.Crash(_follower);
        _cluster.Delete(_leader, "k1");
        Fill(300, 50);
        if (compacts) _cluster.Compact(_leader, _leader.Revision);
        Fill(350, 25);
        _cluster.RunFor(TimeSpan.FromSeconds(6));

        _cluster.Restart(_follower);
        _cluster.RunUntilConverged();

        _follower.Digest.ShouldBe(_leader.Digest);
        _chunks.ShouldBeInRange(minChunks, maxChunks);
    }

    [Fact]
    [Trait("Length", "long")]
    public void An_interrupted_transfer_continues()
    {
        FallBehind();
        _cluster.RunUntilConverged(30);
        var uninterrupted = _chunks;
        FallBehind();
        _cluster.RunUntil(() => _chunks >= uninterrupted - 10, "most chunks are sent");

        _cluster.Crash(_follower, TestKit.Disk.CrashMode.ProcessOnly);
        _cluster.Restart(_follower);
        _cluster.RunUntilConverged(30);

        uninterrupted.ShouldBeGreaterThan(30);
        _chunks.ShouldBeInRange(uninterrupted, uninterrupted + 12);

        void FallBehind()
        {
            Start();
            _chunks = 0;
            _cluster.Crash(_follower);

            // Otherwise the leader would begin to send an earlier snapshot.
            _cluster.RunFor(TimeSpan.FromSeconds(2));
            Fill(300, 300);
            _cluster.RunFor(TimeSpan.FromSeconds(8));
            _cluster.Restart(_follower);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_damaged_index_is_found_and_replaced_on_an_idle_cluster(bool isLeader)
    {
        Start(log => log with { CheckInterval = TimeSpan.FromSeconds(2) });
        var (node, digest) = (isLeader ? _leader : _follower, _leader.Digest);
        for (var round = 0; round < 2; round++)
        {
            var path = node.Values.Store!.Files.GetPath(GetRuns(node).Files[^1].File.Number);
            node.Disk.FlipBit(path, 100);
            node.Values.RecordCorruption(path);

            _cluster.RunUntil(() => node.Actors!.Replica.Problems.Find(ProblemKind.DamagedIndex) is not null, "the node reports it");
            _cluster.RunUntil(() => node.Actors!.Replica.Problems.Find(ProblemKind.DamagedIndex) is null, "it is repaired");
            _cluster.RunFor(TimeSpan.FromSeconds(7));
            _cluster.RunUntilValueFilesAreHealthy(1);
        }

        (node.Digest, node.CanVote).ShouldBe((digest, true));
    }

    [Fact]
    [Trait("Length", "medium")]
    public void Deleted_keys_and_their_values_leave_the_disk()
    {
        Start();
        var before = GetFileBytes(_leader);
        for (var i = 0; i < 300; i++)
            if (i % 10 != 0)
                _cluster.Delete(_leader, $"k{i}");
        _cluster.RunFor(TimeSpan.FromSeconds(2));
        _cluster.Compact(_leader, _leader.Revision);

        _cluster.RunFor(TimeSpan.FromSeconds(15));

        _cluster.Nodes.ShouldAllBe(node => GetFileBytes(node) < before / 6 && node.Content.Count == 30);
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_without_room_to_free_its_garbage_gets_a_snapshot_instead(bool isLeader)
    {
        const int ReserveBytes = 16_000;
        Start(log => log with { ReserveBytes = ReserveBytes });
        Fill(1000, 1000);
        _cluster.RunFor(TimeSpan.FromSeconds(8));
        var node = isLeader ? _leader : _follower;
        var before = GetFileBytes(node);
        var command = Command.Encode(CommandKind.DeleteRange, Txns.Delete("k1", "k2").RequestDeleteRange);
        var delete = _cluster.Send(_leader, RequestKind.Command, Consistency.Linearizable, command);
        _cluster.RunUntil(() => delete.IsEnded, "most keys are deleted");
        Fill(300, 1);
        _cluster.Compact(_leader, _leader.Revision);
        _cluster.FillDisk(node, ReserveBytes / 5);

        _cluster.RunUntil(() => node.Actors!.Replica.Problems.Find(ProblemKind.UpkeepBlocked) is not null, "its upkeep is blocked", 30);
        for (var second = 0; second < 90 && GetFileBytes(node) > before / 2; second++)
        {
            _cluster.Put(_leader, "later", "v");
            _cluster.RunFor(TimeSpan.FromSeconds(1));
        }

        GetFileBytes(node).ShouldBeLessThan(before / 2);
        _cluster.RunUntilConverged(30);
        _cluster.Nodes.Select(member => member.Digest).Distinct().ShouldHaveSingleItem();
    }

    [Fact]
    [Trait("Length", "long")]
    public void A_quota_counts_keys_in_files_and_overwriting_never_reaches_it()
    {
        Start(log => log with { QuotaBytes = 80_000 });
        for (var round = 0; round < 3; round++) Fill(0, 300);

        _leader.CompactedRevision.ShouldBeGreaterThan(300);
    }

    [Fact]
    [Trait("Length", "long")]
    public void Writes_are_slowed_while_merging_is_behind()
    {
        Start(log => log with { MaintenanceRateBytes = 3000, IndexMemoryBytes = 1000 }, keys: 100);
        var mostLayers = 0;
        for (var i = 100; i < 800; i++)
        {
            var put = _cluster.Put(_leader, $"k{i}", new('v', 100));
            _cluster.RunUntil(() => put.IsEnded, "the put has ended");
            if (put.Message is { } refusal) refusal.ShouldContain("the leader is throttling writes");
            mostLayers = Math.Max(mostLayers, GetRuns(_leader).All.Length);
        }

        mostLayers.ShouldBeInRange(MergePlanner.MaxLayers, MergePlanner.MaxLayers + 6);
        _leader.Actors!.Replica.Problems.Find(ProblemKind.IndexBacklog).ShouldNotBeNull();
        _cluster.RunUntil(() => _leader.Actors!.Replica.Problems.Find(ProblemKind.IndexBacklog) is null, "merging has caught up", 120);
    }

    [Fact]
    public void An_idle_node_without_index_files_repeats_a_snapshot_that_had_no_room()
    {
        var cluster = new SimulatedCluster(1, seed: 5);
        var node = cluster.RunUntilLeader();
        cluster.RunFor(TimeSpan.FromSeconds(3));
        node.Disk.CapacityBytes = node.Disk.UsedBytes + (node.Actors!.Replica.Options.Log.ReserveBytes / 3);
        for (var i = 0; i < 20 && !IsBlocked(); i++)
        {
            cluster.Delete(node, "none");
            cluster.RunFor(TimeSpan.FromSeconds(1));
        }

        cluster.RunFor(TimeSpan.FromSeconds(10));
        IsBlocked().ShouldBeTrue();
        node.Disk.CapacityBytes = long.MaxValue;
        cluster.RunUntil(() => !IsBlocked(), "the problem has ended");

        bool IsBlocked() => node.Actors!.Replica.Problems.Find(ProblemKind.UpkeepBlocked) is not null;
    }

    [Fact]
    public void A_starting_node_merges_only_after_its_replay()
    {
        Start(log => log with { MaintenanceRateBytes = 3000 });
        Fill(300, 205);
        foreach (var node in _cluster.Nodes) _cluster.Crash(node);
        _cluster.Restart(_leader);
        var runs = GetRuns(_leader).All.Length;

        _cluster.RunFor(TimeSpan.FromSeconds(60));
        GetRuns(_leader).All.Length.ShouldBe(runs);
        _cluster.Restart(_follower);
        _cluster.RunUntil(() => GetRuns(_leader).All.Length < runs, "files are merged", 60);
    }

    [Fact]
    public void A_solo_node_and_a_restored_one_have_all_keys()
    {
        Start();
        var (content, backup) = (_leader.Content, Array.Empty<byte>());
        _leader.Actors!.Export(new(export => export.Read(0, backup = new byte[export.SizeBytes]), (_, why) => Assert.Fail(why)));
        _cluster.RunUntil(() => backup.Length > 0, "the backup is saved");
        _cluster.Crash(_leader);
        _cluster.Crash(_follower);

        SimulatedNode[] nodes = [_cluster.MakeSolo(_leader), _cluster.RestoreBackup(_follower, backup)];
        foreach (var node in nodes.Where(node => !node.IsRunning)) _cluster.Restart(node);
        _cluster.RunFor(TimeSpan.FromSeconds(3));

        foreach (var node in nodes) node.Content.ShouldBe(content, ignoreOrder: true);
    }

    private static LayerStack GetRuns(SimulatedNode node) => node.View.Index.Older;

    private static long GetFileBytes(SimulatedNode node) => node.Disk.FilesUnder(node.ValueDirectory).Sum(file => file.Length);

    private void Start(Func<StorageOptions, StorageOptions>? change = null, int keys = 300)
    {
        var log = new StorageOptions { IndexMemoryBytes = 4000, IndexBlockBytes = 256, SegmentSizeBytes = 8000, ValueBatchBytes = 500 };
        _cluster = new(3, seed: 5, node => node with
        {
            Snapshot = new() { TrailingEntries = 2, HeldEntries = 2, ChunkSizeBytes = 1024 }, Log = change?.Invoke(log) ?? log,
        });
        _leader = _cluster.RunUntilLeader();
        _follower = _cluster.Nodes.First(node => node != _leader);
        _cluster.RunFor(TimeSpan.FromSeconds(1));
        Fill(0, keys);
        _cluster.RunFor(TimeSpan.FromSeconds(8));
        GetRuns(_follower).Files.ShouldNotBeEmpty();
        _cluster.Delay(message =>
        {
            // Each chunk gets one answer, and so does each offer.
            if (message.Kind == nameof(SnapshotProgress)) _chunks++;
            return TimeSpan.Zero;
        });
    }

    private void Fill(int first, int count)
    {
        foreach (var batch in Enumerable.Range(first, count).Chunk(5))
        {
            var puts = Array.ConvertAll(batch, i => _cluster.Put(_leader, $"k{i}", new('v', 100)));
            _cluster.RunUntil(() => puts.All(put => put.IsEnded), "the puts have ended");
            puts.Select(put => put.Message).ShouldAllBe(message => message == null);
        }
    }
}
