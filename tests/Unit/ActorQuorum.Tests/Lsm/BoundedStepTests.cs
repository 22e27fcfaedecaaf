using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Lsm;

/// <summary>The free space that merges and large deletes need does not grow with the store.</summary>
public sealed class BoundedStepTests
{
    private const long Lease = 5;
    private const int Runs = 4;

    private ValueFixture _fixture = IndexFixture.Create(memoryBytes: 50_000, segmentBytes: 64_000);

    private LayerStack Layers => _fixture.Store.View.Index.Older;

    [Theory]
    [Trait("Length", "long")]
    [InlineData(4000)]
    [InlineData(16_000)]
    public void A_merge_of_all_runs_fits_into_the_room_of_one_step(int keys)
    {
        Fill(keys);
        var roomBytes = LayerStack.FilesPerStep * _fixture.Values.IndexFileBytes;
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + roomBytes + _fixture.Snapshots.Newest!.SizeBytes;

        _fixture.Step(new(0, Runs));
        while (_fixture.Plan().Unfinished.Any())
        {
            // A snapshot does not replace one of the same entry.
            _fixture.Apply(LeaseRequests.Revoke(Lease + 1));
            _fixture.Flush();
            _fixture.ContinueMerges(steps: 1);
        }

        Layers.Files.ShouldAllBe(file => file.Metadata.SizeBytes < _fixture.Values.IndexFileBytes * 1.1);
        Layers.All.ShouldHaveSingleItem().NetKeys.ShouldBe(keys);
        Layers.FileBytes.ShouldBeGreaterThan(roomBytes);
    }

    [Fact]
    public void A_restart_repeats_no_finished_step()
    {
        Fill(4000);
        _fixture.Merge(steps: 3);
        var finished = ((SortedRun)Layers.All[0]).Files.Select(file => file.File.Number).ToList();
        _fixture.Apply(LeaseRequests.Grant(Lease + 1, 60));
        _fixture.Flush();
        var digest = _fixture.Digest;

        _fixture.Restart();
        _fixture.Plan().Unfinished.ShouldBe([new MergeChoice(0, Runs + 1, IsContinuation: true)]);
        _fixture.ContinueMerges();

        Layers.All.Length.ShouldBe(1);
        Layers.Files.Select(file => file.File.Number).Take(3).ShouldBe(finished);
        _fixture.Digest.ShouldBe(digest);
    }

    [Fact]
    public void A_running_step_keeps_no_tree_in_memory_that_has_been_written()
    {
        Fill(400);
        var (step, tree) = BeginStepBelowTree();

        _fixture.Flush();
        _fixture.Apply(StringCommands.Put(Key(1), "later"));
        _fixture.Publish();
        GC.Collect();

        tree.IsAlive.ShouldBeFalse();
        step.Dispose();
    }

    [Fact]
    public void An_index_file_begins_and_ends_with_the_magic_number()
    {
        Fill(100);
        var file = Layers.Files[0].File;
        var bytes = _fixture.Disk.Bytes(_fixture.Values.Files.GetPath(file.Number));

        bytes[..12].ShouldBe([.. "AQ-IDX\r\n"u8, SSTableMetadata.CurrentFormat, 0, 0, 0]);
        bytes[^8..].ShouldBe([.. "AQ-IDX\r\n"u8]);
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(false, 8000)]
    [InlineData(true, 4000)]
    public void A_huge_delete_and_its_snapshot_need_no_room_for_tombstones(bool isByLease, int deleted)
    {
        Fill(8000);
        var fileBytes = Layers.FileBytes;
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + (fileBytes / 10);

        _fixture.Apply(isByLease ? LeaseRequests.Revoke(Lease) : DeleteRange("key", "kez"))!.Error.ShouldBeNull();
        _fixture.Flush();
        _fixture.Restart();

        (_fixture.Store.View.Index.Live, Layers.FileBytes).ShouldBe((8000 - deleted, fileBytes));
    }

    [Fact]
    [Trait("Length", "medium")]
    public void Deleted_keys_leave_a_full_disk_when_their_delete_is_compacted()
    {
        Fill(8000);
        var fileBytes = Layers.FileBytes;
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + (fileBytes / 10);
        var revision = _fixture.Apply(DeleteRange("key", "kez"))!.Revision;
        _fixture.Compact();

        _fixture.Apply(Command.Encode(CommandKind.CompactPast, new CompactionRequest { Revision = revision }))!.Error.ShouldBeNull();
        _fixture.Merge();
        _fixture.Flush();

        (_fixture.Store.Revision, _fixture.Store.Compacted).ShouldBe((revision + 1, revision + 1));
        _fixture.FileBytes.ShouldBeLessThan(fileBytes / 100);
    }

    [Fact]
    public void A_snapshot_without_room_for_its_tombstones_writes_the_remaining_keys()
    {
        Fill(4000);
        for (var i = 10; i < 4000; i++) _fixture.Apply(StringCommands.Delete(Key(i)));
        _fixture.Put("last", "v");
        _fixture.Compact();
        _fixture.Measure();
        var digest = _fixture.Digest;
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + 5000;

        _fixture.Flush();
        _fixture.Restart();

        _fixture.Digest.ShouldBe(digest);
        _fixture.FileBytes.ShouldBeLessThan(5000);
    }

    [Fact]
    public void A_snapshot_without_room_for_its_list_writes_the_remaining_keys()
    {
        Fill(8000);
        _fixture.Apply(DeleteRange("key", "kez"));
        _fixture.Put("last", "v");
        _fixture.Flush();
        _fixture.Compact();
        _fixture.Measure();
        var digest = _fixture.Digest;
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + (_fixture.Snapshots.Newest!.SizeBytes / 2);

        _fixture.Flush();
        _fixture.Restart();

        _fixture.Digest.ShouldBe(digest);
        _fixture.FileBytes.ShouldBeLessThan(5000);
    }

    [Fact]
    public void Small_merges_do_not_starve_one_that_removes_many_layers()
    {
        for (var run = 0; run < MergePlanner.MaxLayers; run++) WriteRun(run, every: MergePlanner.MaxLayers);
        _fixture.Merge(steps: 1);
        WriteRun(0, every: 4);
        WriteRun(0, every: 4000);

        _fixture.Plan().ChooseRoutine().ShouldBe(_fixture.Plan().Unfinished.Single());

        void WriteRun(int first, int every)
        {
            for (var i = first; i < 4000; i += every) _fixture.Put(Key(i), "v");
            _fixture.Flush();
        }
    }

    [Fact]
    public void The_end_of_a_large_lease_does_not_slow_the_counting_of_other_ranges()
    {
        Fill(8000);
        var other = Command.Encode(CommandKind.Range, new RangeRequest { Key = Txns.Bytes("x"), RangeEnd = Txns.Bytes("y") });
        var before = _fixture.CountReadBytes(() => _fixture.Store.View.Query(other));

        _fixture.Apply(LeaseRequests.Revoke(Lease));

        _fixture.CountReadBytes(() => _fixture.Store.View.Query(other)).ShouldBeLessThanOrEqualTo(before);
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(20)]
    [InlineData(SSTableMetadata.MaxBoundBytes + 8)]
    public void The_keys_that_outlive_a_large_lease_are_listed_in_one_pass_and_counted_in_less(int prefixBytes)
    {
        const int Keys = 3000;
        const int Gap = 150;
        _fixture = IndexFixture.Create(memoryBytes: 50_000, segmentBytes: 16 << 20);
        var prefix = new string('p', prefixBytes);
        _fixture.Apply(LeaseRequests.Grant(Lease, 60));
        for (var i = 0; i < Keys; i++) _fixture.Apply(StringCommands.Put($"{prefix}{i:0000}", "v", i % Gap == 0 ? 0 : Lease));
        _fixture.Flush();
        var passBytes = _fixture.CountReadBytes(() => Layers.ScanNewest(KeyRange.All).Count().ShouldBe(Keys));
        var leased = Layers.ListLive(KeyRange.All, Lease).ToList();
        var lookUpBytes = _fixture.CountReadBytes(
            () => leased.Count(key => Layers.FindLive(key.Key) != null).ShouldBe(Keys - (Keys / Gap)));
        _fixture.Apply(LeaseRequests.Revoke(Lease));

        var listBytes = _fixture.CountReadBytes(() => Layers.ScanNewest(KeyRange.All).Count().ShouldBe(Keys / Gap));
        var countBytes = _fixture.CountReadBytes(() => Layers.CountBelow(Txns.Bytes($"{prefix}{Keys - 1}").Span).ShouldBe(Keys / Gap));

        Layers.HasRangeTombstones.ShouldBeTrue();
        listBytes.ShouldBeLessThanOrEqualTo(passBytes);
        countBytes.ShouldBeLessThan(lookUpBytes / 10);
    }

    [Fact]
    public void A_large_delete_reads_its_keys_once_and_none_of_an_earlier_delete()
    {
        _fixture = IndexFixture.Create(memoryBytes: 2 << 20, segmentBytes: 16 << 20);
        var passBytes = 0L;
        for (var round = 0; round < 3; round++)
        {
            for (var i = 0; i < 2000; i++) _fixture.Apply(StringCommands.Put(Key(i), "v"));
            _fixture.Flush();
            if (round == 0) passBytes = _fixture.CountReadBytes(() => Layers.ScanNewest(KeyRange.All).Count().ShouldBe(2000));

            _fixture.CountReadBytes(() => _fixture.Apply(DeleteRange("key", "kez"))).ShouldBeLessThan(passBytes * 3 / 2, $"round {round}");

            _fixture.Store.View.Index.Live.ShouldBe(0);
        }
    }

    [Fact]
    public void A_step_reads_little_of_a_delete_whose_keys_share_a_long_prefix()
    {
        var prefix = new string('p', 2 * SSTableMetadata.MaxBoundBytes);
        for (var i = 0; i < 2000; i++) _fixture.Put($"{prefix}{i:0000}", "v");
        _fixture.Flush();
        _fixture.Apply(DeleteRange("p", "q"));
        _fixture.Flush();
        var fileBytes = Layers.FileBytes;

        _fixture.CountReadBytes(() => _fixture.Merge(steps: 1)).ShouldBeLessThan(fileBytes / 4);
    }

    [Fact]
    [Trait("Length", "long")]
    public void A_watch_of_a_quiet_key_does_not_read_the_history_of_the_others()
    {
        // Each run is one file, and its range includes the key.
        _fixture = IndexFixture.Create(memoryBytes: 16 << 20, segmentBytes: 16 << 20);
        Fill(16_000);
        _fixture.Put("key08", "v");
        using var watch = _fixture.Store.Watches.Open(new(new("key08"u8.ToArray(), default)), 2, static () => { });
        List<KeyVersion> changes = [];

        var readBytes = _fixture.CountReadBytes(() =>
        {
            while (changes.Count == 0) watch.Read(changes, 100, long.MaxValue);
        });

        readBytes.ShouldBeLessThan(Layers.Files.Sum(file => file.Metadata.ChangeBytes) / 10);
    }

    private static string Key(int number) => $"key{number:00000}-{new string('k', 20)}";

    private static ReadOnlyMemory<byte> DeleteRange(string key, string end) =>
        Command.Encode(CommandKind.DeleteRange, Txns.Delete(key, end).RequestDeleteRange);

    /// <summary>Writes runs that each span all keys. Every second key has the lease.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private (MergeStep Step, WeakReference Tree) BeginStepBelowTree()
    {
        _fixture.Apply(StringCommands.Put(Key(0), "new"));
        _fixture.Store.Files.SealIndex();
        _fixture.Publish();
        return (new(_fixture.Values, Layers, new(1, Runs), _fixture.Store.View.Index.Watermark), new(Layers.All[0]));
    }

    private void Fill(int keys)
    {
        _fixture.Apply(LeaseRequests.Grant(Lease, 60));
        for (var run = 0; run < Runs; run++)
        {
            for (var i = run; i < keys; i += Runs) _fixture.Apply(StringCommands.Put(Key(i), "v", i % 2 * Lease));
            _fixture.Flush();
        }

        for (var run = 0; run < Runs; run++) _fixture.Merge(run, count: 1);
        _fixture.Apply(LeaseRequests.Grant(Lease + 2, 60));
        _fixture.Flush();
    }
}
