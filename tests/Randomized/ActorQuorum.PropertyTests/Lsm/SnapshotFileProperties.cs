using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// A node's own snapshot meets a full disk, merges, corruption and transfers. It must free no file that is in use, and must leak no file if
/// it fails.
/// </summary>
internal sealed class SnapshotFileProperties(Random random, IndexDisk disk)
{
    private readonly Workload _work = new(random, disk.Node);

    private ValueFiles Files => disk.Node.Values.Files;

    [PropertyTest("snapshot-file-ownership", seeds: 24)]
    public static void A_snapshot_neither_frees_a_used_file_nor_leaks_one(ulong seed)
    {
        var random = new Random((int)seed);
        new SnapshotFileProperties(random, new(random, FeatureLevel.Current, hasCache: false)).Run();
    }

    private void Run()
    {
        for (var round = 0; round < 6; round++)
        {
            _work.PutStretch();
            disk.CheckNothingLeaks();
            _work.PutStretch();
            if (random.OneIn(2)) _work.Clear();
            disk.Node.Measure();
            disk.Node.Values.WriteBuffer.WriteAll();
            disk.Node.Values.Writer.Seal();
            disk.Node.Store.Files.SealIndex();
            random.Pick<Action>(Overlap, Overlap, Abandon, AvoidDamage, MergeDamagedValue)();
            _work.Check(disk.Node);
        }

        disk.CheckNothingLeaks();
    }

    /// <summary>The capture chooses its method in its first step. A tight disk then has almost room for the recent changes.</summary>
    private SnapshotReferences Capture(bool isTight, Action meanwhile)
    {
        using var capture = disk.Node.Store.Files.CaptureOwn();
        var sink = new ReferenceWriter(new StateStream());
        if (isTight) disk.Node.Disk.CapacityBytes = disk.Node.Disk.UsedBytes + disk.Index.UnwrittenBytes;
        var hasMore = capture.WriteNext(sink, 0);
        disk.Node.Disk.CapacityBytes = long.MaxValue;
        meanwhile();
        while (hasMore) hasMore = capture.WriteNext(sink, 3000);
        disk.Node.Publish();
        ((SSTableManifest)sink.References.Keys!).Runs.Files.All(file => file.File.HasReaders)
            .ShouldBeTrue("a merge could delete a listed file");
        capture.OnCommitted(sink.References);
        return sink.References;
    }

    private void Overlap()
    {
        var before = disk.Index;
        var isTight = random.OneIn(2);
        var received = new ValueCopier(disk.Node.Values, _ => { });
        List<ValueFile> shared = random.OneIn(2) ? [.. Files.All] : [];
        var listed = Capture(isTight, () =>
        {
            shared.ForEach(received.Share);
            if (!random.OneIn(3)) disk.Node.Merge(first: before.Older.All.Length - 1);
        });
        received.Release();
        var used = disk.Index.Older.Files.SelectMany(file => file.Metadata.ValueFiles.Keys).Select(number => Files.Find(number)!);
        used.Concat(shared).Count(file => file.State == ValueFileState.Retired).ShouldBe(0);

        var listBytes = 2 * disk.Node.Snapshots.Newest!.References!.StateBytes;
        var liveBytes = _work.Model.List(ModelRange.All).Sum(one => one.Key.Length + 30);
        if (!isTight || liveBytes > before.UnwrittenBytes + listBytes)
            listed.Files.IsSupersetOf(before.Older.Files.Select(file => file.File.Number)).ShouldBeTrue("a rewrite gains nothing");
    }

    private void Abandon()
    {
        using (var capture = disk.Node.Store.Files.CaptureOwn())
        {
            var sink = new ReferenceWriter(new StateStream());
            var steps = random.Next(1, 20);
            while (steps > 0 && capture.WriteNext(sink, 200)) steps--;
        }

        disk.Node.Publish();
        disk.CheckNothingLeaks();
    }

    /// <summary>A repair needs a snapshot first, so that snapshot must read no corrupt file, even if the disk is almost full.</summary>
    private void AvoidDamage()
    {
        var file = random.Pick<SSTable>(disk.Index.Older.Files);
        var offset = file.Metadata.Roots[0].Offset;
        disk.Node.Disk.FlipBit(Files.GetPath(file.File.Number), offset);
        disk.Index.Older.FindCorruptFile().ShouldNotBeNull();
        Capture(isTight: true, () => { });
        disk.Node.Disk.FlipBit(Files.GetPath(file.File.Number), offset);
        disk.Index.Older.FindCorruptFile().ShouldBeNull();
    }

    /// <summary>A merge must not give corrupt bytes a new checksum.</summary>
    private void MergeDamagedValue()
    {
        disk.Flush();
        if (_work.Model.List(ModelRange.All).FindAll(one => one.Value.Length > 64) is not [_, ..] large) return;
        var location = disk.Index.Older.FindLive(KeyModel.ToBytes(random.Pick(large).Key))!.Reference!.Value.Location;
        var number = ValueFiles.GetNumber(location);
        disk.Node.Disk.FlipBit(Files.GetPath(number), (uint)location);
        disk.Node.Merge(movesValues: true);
        disk.Node.Values.RepairQueue.TakeSuspects().ShouldNotBeNull().ShouldContain(number);
        disk.Node.Disk.FlipBit(Files.GetPath(number), (uint)location);
    }
}
