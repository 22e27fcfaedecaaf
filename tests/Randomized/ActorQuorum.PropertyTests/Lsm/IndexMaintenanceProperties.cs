using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// Flushes, merges and restarts of the LSM tree must change no result of a read, must report true sizes, and must eventually free all
/// garbage.
/// </summary>
internal sealed class IndexMaintenanceProperties(Random random, IndexDisk disk)
{
    private readonly Workload _work = new(random, disk.Node);

    [PropertyTest("index-model", seeds: 40)]
    public static void Flushes_and_merges_change_no_read_and_free_all_garbage(ulong seed)
    {
        var random = new Random((int)seed);
        new IndexMaintenanceProperties(random, new(random, random.Next(FeatureLevel.Initial, FeatureLevel.Current + 1))).Run();
    }

    /// <summary>Checks that a capture has the state of its beginning, whatever happens between its steps.</summary>
    public static void Capture(KeyValueStore store, Workload work, Action meanwhile)
    {
        var expected = work.Model.ListReadable(work.Horizon).ToList();
        var state = new StateStream();
        using var capture = store.Files.Capture();
        for (var steps = 1; capture.WriteNext(state, 1000); steps++)
        {
            state.WrittenBytes.ShouldBeLessThan(steps * 2200);
            if (steps <= 3) meanwhile();
        }

        var copy = new KeyValueStore();
        IndexDisk.Install(copy, state);
        ModelReads.RequireSame(copy.View.Keys.Versions().Select(ModelVersion.Of), expected, "a capture");
    }

    private void Run()
    {
        disk.Flush();
        for (var round = 0; round < 16; round++)
        {
            Change();
            if (random.OneIn(2)) random.Pick<Action>(disk.Restart, disk.StopMerge, ReadOldView, Measure, Seal, Heal, Interrupt)();
            _work.Check(disk.Node);
            if (random.OneIn(8)) ScanValues();
        }

        if (random.OneIn(2) && disk.Node.Store.Level >= FeatureLevel.Appends) disk.Node.Store.RaiseLevel(1, FeatureLevel.Current);
        Sweep();
        Empty();
        Erase();
    }

    private void Change()
    {
        for (var left = random.Next(1, 3); left > 0; left--) _work.Write();
        if (random.OneIn(5)) _work.Compact();
        if (random.OneIn(2)) disk.Flush();
        if (random.OneIn(2)) disk.Merge();
    }

    /// <summary>Background work can end before or during a command. Readers see nothing of the command until it is complete.</summary>
    private void Interrupt()
    {
        var store = disk.Node.Store;
        var range = _work.Reads.PickRange();
        var before = _work.Model.List(ModelRange.All).Count;
        var edits = 0;
        store.Files.IndexChanges.Add(_ => edits++);
        var result = store.Begin(disk.Node.Index, Command.Encode(CommandKind.Txn, Txns.Do(Txns.Delete(range.From, range.End))));
        store.Files.IndexChanges.Add(_ => edits++);
        for (; result is null; result = store.Continue())
        {
            store.Current.BackgroundWork?.Invoke();
            disk.Node.Publish();
            (edits, disk.Index.Live).ShouldBe((1, before));
        }

        _work.Model.Delete(_work.Model.List(range), _work.Model.Revision + 1);
        disk.Node.Publish();
        edits.ShouldBe(2);
    }

    /// <summary>The last steps of a merge, or all of them, find only garbage.</summary>
    private void Erase()
    {
        for (var left = 3; left > 0; left--) _work.PutStretch();
        if (!random.OneIn(4)) disk.Flush();
        _work.Erase();
        disk.Sweep();
        disk.Restart();
        _work.Check(disk.Node);
    }

    /// <summary>A scan that misses a value would never find its damage.</summary>
    private void ScanValues()
    {
        var scan = new ValueScan();
        HashSet<(string, long)> visited = [];
        while (!scan.IsFinished)
        {
            scan.Advance(disk.Index, random.Next(1, 3000), (version, _) =>
            {
                visited.Add((KeyModel.ToText(version.Key), version.ModRevision));
                return 0;
            });
        }

        var stored = disk.Index.Versions().DistinctBy(Name).Where(version => version.Reference is not null);
        stored.Select(Name).Except(visited).ShouldBeEmpty("the scan must visit each value on disk");

        static (string, long) Name(KeyVersion version) => (KeyModel.ToText(version.Key), version.ModRevision);
    }

    private void Seal()
    {
        var before = disk.Index;
        disk.Node.Store.Files.SealIndex();
        disk.Index.UnwrittenBytes.ShouldBe(before.UnwrittenBytes);
        disk.Index.Older.MemoryBytes.ShouldBe(before.Older.MemoryBytes + before.TreeBytes.Keys);
        disk.Index.WaitingBytes.ShouldBe(before.WaitingBytes);
    }

    /// <summary>The index files still name the corrupt place, so the snapshot must record the copy.</summary>
    private void Heal()
    {
        disk.Restart();
        if (disk.Index.Versions().Where(version => version.Reference is not null).ToList() is not [_, ..] stored) return;
        var version = random.Pick(stored);
        var files = disk.Node.Values.Files;
        var damaged = files.Repaired.Resolve(version.Reference!.Value.Location);
        var copier = new ValueCopier(disk.Node.Values, _ => { });
        files.Repaired.Add(damaged, copier.Add(version.Value.Span).Location);
        copier.Complete();
        copier.Release();
        disk.Node.Disk.FlipBit(files.GetPath(ValueFiles.GetNumber(damaged)), (uint)damaged);
        disk.Restart();
    }

    private void ReadOldView()
    {
        var (index, compacted, revision) = (disk.Index, _work.Horizon.Highest, _work.Model.Revision);
        using var pin = index.Older.Pin();
        disk.KeepsValueFiles = true;
        Capture(disk.Node.Store, _work, Change);
        _work.Reads.Check(index, compacted, revision);
        disk.KeepsValueFiles = false;
    }

    private void Measure()
    {
        var stale = disk.Index;
        var staleHistory = stale.MeasureHistory();
        if (random.OneIn(2)) _work.Compact();
        var sizes = disk.Node.Measure();
        disk.Index.MeasuredAt.ShouldBe(_work.Horizon.All);
        if (stale.MeasuredAt != disk.Index.MeasuredAt && stale.Oldest != disk.Index.Oldest)
        {
            disk.Node.Store.Files.IndexChanges.Add(index => index.SetMeasured(stale, staleHistory));
            disk.Node.Publish();
            (disk.Index.Sizes, disk.Index.MeasuredAt).ShouldBe((sizes, _work.Horizon.All));
        }

        var history = _work.Model.ListReadable(_work.Horizon).Where(one => !one.IsJournal).Except(_work.Model.List(ModelRange.All));
        sizes.History.Values.ShouldBe(_work.SumLargeValues(history));
        var fresh = IndexFixture.Create(segmentBytes: 1 << 20);
        fresh.Import(StateStream.Of(disk.Node.Store));
        sizes.ShouldBe(fresh.Store.View.Index.Sizes);
    }

    private void Sweep()
    {
        Measure();
        disk.Sweep();
        var readable = _work.Model.ListReadable(_work.Horizon).ToList();
        ModelReads.RequireSame(disk.Index.Versions().Select(ModelVersion.Of), readable, "the files after a sweep");
        var valueBytes = _work.SumLargeValues(readable);
        disk.Index.Older.Files.Sum(file => file.Metadata.ValueFiles.Values.Sum(use => use.UsedBytes)).ShouldBe(valueBytes);
        disk.Index.Older.All[0].Bytes.Values.ShouldBe(valueBytes);
        (disk.Index.Older.FileBytes + valueBytes).ShouldBe(disk.Node.FileBytes);
        disk.Index.Older.UsedBytes.ShouldBe(disk.Index.Older.FileBytes);
        _work.Check(disk.Node);
    }

    private void Empty()
    {
        const int RoomBytes = 2000;
        _work.Write();
        _work.Clear();
        disk.Node.Measure().History.Sum.ShouldBe(0);
        IndexDiskUsage.Of(disk.Index).HistoryBytes.ShouldBe(0);
        var fileBytes = disk.Index.Older.FileBytes;
        IndexDiskUsage.Of(disk.Index).GarbageBytes.ShouldBeInRange((fileBytes * 9 / 10) - RoomBytes, fileBytes);

        // If the recent changes do not fit on the disk, the snapshot must write only what is left.
        disk.Node.Values.WriteBuffer.WriteAll();
        if (disk.Index.UnwrittenBytes > RoomBytes) disk.Node.Disk.CapacityBytes = disk.Node.Disk.UsedBytes + RoomBytes;
        disk.Restart();
        disk.Node.Disk.CapacityBytes = long.MaxValue;
        Sweep();
        IndexDiskUsage.Of(disk.Index).GarbageBytes.ShouldBe(0);
    }
}
