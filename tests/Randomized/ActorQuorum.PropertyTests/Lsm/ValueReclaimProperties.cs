using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// While the keys are in memory, compactions and garbage collection of the value files must free all garbage, and nothing else.
/// </summary>
internal sealed class ValueReclaimProperties(Random random, IndexDisk disk)
{
    private readonly Workload _work = new(random, disk.Node);

    private ValueStore Values => disk.Node.Values;

    [PropertyTest("value-garbage-collection", seeds: 24)]
    public static void Garbage_collection_frees_all_garbage_and_nothing_else(ulong seed)
    {
        var random = new Random((int)seed);
        new ValueReclaimProperties(random, new(random, random.Next(FeatureLevel.Initial, FeatureLevel.Current + 1))).Run();
    }

    private void Run()
    {
        for (var round = 0; round < 16; round++)
        {
            Change();
            if (random.OneIn(6)) IndexMaintenanceProperties.Capture(disk.Node.Store, _work, Change);
            if (random.OneIn(8)) IndexDisk.Install(disk.Node.Store, StateStream.Of(disk.Node.Store));
            Free();
            random.Pick<Action>(ReclaimDisturbed, ReclaimAll, Change)();
            _work.Check(disk.Node);
        }

        _work.Clear();
        Free();
        ReclaimAll();
        (disk.Index.Versions().Count(), disk.Index.Sizes.History.Sum).ShouldBe((1, 0));
        disk.Index.History.WrittenBytes.ShouldBeInRange(1, 100);
        MergeSmallFiles();
        Overtake();
    }

    /// <summary>Each start begins a new file, so small files must be joined even if they have no garbage.</summary>
    private void MergeSmallFiles()
    {
        for (var left = random.Next(2, 6); left > 0; left--)
        {
            disk.Node.Put($"small{left}", ValueFixture.Text("small", 100));
            Values.WriteBuffer.WriteAll();
            Values.Writer.Seal();
        }

        // An urgent pass may use all free space for one file.
        var isUrgent = random.OneIn(2);
        if (isUrgent) disk.Node.Disk.CapacityBytes = disk.Node.Disk.UsedBytes + random.Next(100, 200);
        var files = Values.Files.All.Count();
        var pass = new ValueFileGcPass(Values, mergesBelowBytes: 1000) { IsUrgent = isUrgent };
        while (!pass.IsFinished) pass.Advance(() => disk.Index, 100);
        pass.RetiredFiles.ShouldBe(isUrgent ? 1 : files);
        disk.Node.Disk.CapacityBytes = long.MaxValue;
        DeleteRetired(pass);
    }

    /// <summary>A pass frees nothing if a received snapshot takes over its files, or if index files begin to refer to them.</summary>
    private void Overtake()
    {
        var pass = new ValueFileGcPass(Values, mergesBelowBytes: 1000);
        pass.Advance(() => disk.Index, 1);
        var received = new ValueCopier(Values, _ => { });
        if (random.OneIn(2)) disk.Flush();
        else received.Share(Values.Files.All.First());
        while (!pass.IsFinished) pass.Advance(() => disk.Index, 100);
        pass.RetiredFiles.ShouldBe(0);
    }

    private void Change()
    {
        _work.Write();
        if (random.OneIn(2)) _work.Compact();
        if (random.OneIn(2)) Values.WriteBuffer.WriteAll();
    }

    private void Free()
    {
        for (var batch = 0; batch < 10; batch++) disk.Node.Store.Compactions.FreeBatch();
        disk.Node.Store.Compactions.IsFreeing.ShouldBeFalse();
        disk.Node.UsedBytes.ShouldBe(_work.SumLargeValues(_work.Model.ListReadable(_work.Horizon)));
    }

    private void ReclaimDisturbed()
    {
        Values.WriteBuffer.WriteAll();
        var stored = disk.Index.Versions().Select(version => version.Reference?.Location).OfType<long>().ToList();
        long? damaged = stored.Count > 0 && random.OneIn(3) ? random.Pick(stored) : null;
        FlipBit();
        var pass = new ValueFileGcPass(Values, mergesBelowBytes: random.Pick(0, 1 << 20));
        var budgetBytes = random.Pick(100, 3000);
        var changes = 0;
        while (!pass.IsFinished)
        {
            if (random.OneIn(15)) disk.Node.Disk.CapacityBytes = disk.Node.Disk.UsedBytes;
            pass.Advance(() => disk.Index, budgetBytes).ShouldBeLessThan(budgetBytes + 400);
            disk.Node.Disk.CapacityBytes = long.MaxValue;
            if (random.OneIn(5) && changes++ < 2) Change();
        }

        FlipBit();
        DeleteRetired(pass);
        if (random.OneIn(3)) disk.Node.Restart();

        void FlipBit()
        {
            if (damaged is { } location) disk.Node.Disk.FlipBit(Values.Files.GetPath(ValueFiles.GetNumber(location)), (uint)location);
        }
    }

    private void ReclaimAll()
    {
        Values.WriteBuffer.WriteAll();
        var isUrgent = random.OneIn(2);
        var purged = random.OneIn(3) ? Values.Files.All.Select(file => file.Number).DefaultIfEmpty().Max() : 0;
        for (var passes = 0; ; passes++)
        {
            passes.ShouldBeLessThan(100, "reclaiming must end");
            var before = disk.Node.FileBytes;
            var keptBytes = random.Next(50_000);
            var roomBytes = passes == 0 ? random.Next(20_000) : int.MaxValue;
            disk.Node.Disk.CapacityBytes = disk.Node.Disk.UsedBytes + keptBytes + roomBytes;
            var pass = new ValueFileGcPass(Values, 0) { IsUrgent = isUrgent, EmptiesUpTo = purged, SnapshotBytes = keptBytes };
            while (!pass.IsFinished) pass.Advance(() => disk.Index, 5000);
            pass.MovedBytes.ShouldBe(disk.Node.FileBytes - before);
            pass.MovedBytes.ShouldBeLessThanOrEqualTo(roomBytes);
            disk.Node.Disk.CapacityBytes = long.MaxValue;
            if (pass.RetiredFiles > 0) DeleteRetired(pass);
            else if (passes > 0) break;
        }

        Values.Files.All.Count(file => file.Number <= purged).ShouldBe(0);
        (disk.Node.FileBytes - disk.Node.UsedBytes).ShouldBeInRange(0, disk.Node.UsedBytes / (isUrgent ? 15 : 3));
    }

    private void DeleteRetired(ValueFileGcPass pass)
    {
        disk.AddEntry();
        var listed = disk.Node.TakeSnapshot().References!.Files;
        var retired = Values.Files.All.Where(file => file.State == ValueFileState.Retired).ToList();
        (pass.RetiredFiles, pass.RetiredBytes).ShouldBe((retired.Count, retired.Sum(file => file.SizeBytes)));
        listed.Intersect(retired.Select(file => file.Number)).ShouldBeEmpty();
        retired.ForEach(Values.Files.Delete);
    }
}
