using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// Corrupts several index files, and injects a second fault during their repair. No read may return a wrong result, and the repairs must
/// restore the content. The model acts as the other member.
/// </summary>
internal sealed class IndexRepairProperties(Random random, IndexDisk disk)
{
    private readonly Workload _work = new(random, disk.Node);

    [PropertyTest("index-repair", seeds: 40)]
    public static void Corrupt_index_files_give_no_wrong_result_and_are_repaired(ulong seed)
    {
        var random = new Random((int)seed);
        new IndexRepairProperties(random, new(random, FeatureLevel.Current, hasCache: false)).Run();
    }

    private void Run()
    {
        for (var round = 0; round < 8; round++)
        {
            _work.Write();
            if (random.OneIn(4)) _work.Compact();
            if (round == 7) _work.Erase();
            if (round == 7 && random.OneIn(2)) disk.Sweep();
            disk.Merge();
            disk.CheckNothingLeaks();
            _work.Write();
            if (disk.Index.Older.HasMemtables) disk.Flush();
            var before = (disk.Node.Digest, disk.Node.Measure());

            var intact = new Queue<ValueFile>(disk.Index.Older.Files.Select(file => file.File).Distinct().OrderBy(_ => random.Next()));
            List<ValueFile> corrupt = [];
            for (var left = random.Next(1, 4); left > 0; left--) CorruptNextFile();
            if (Record.Exception(() => _work.Reads.Check(disk.Index, _work.Horizon.Highest, _work.Model.Revision)) is { } failure)
                failure.ShouldBeOfType<ValueUnavailableException>();
            VerifyFiles(corrupt);
            if (random.OneIn(3)) RepairFromWrongMember();
            if (random.OneIn(2)) AbandonRepairAfter(secondFault: random.Pick<Action>(CorruptNextFile, FillDisk));
            VerifyFiles(corrupt);
            if (!disk.Index.Older.HasRangeTombstones) CheckAttempts();

            // After a restart, each part of a divided file can need its own repair.
            var parts = disk.Index.Older.Files.Count(file => file.File.IsCorrupt);
            for (var left = parts; left > 0 && disk.Index.Older.CorruptFile is not null; left--) Repair();
            disk.Index.Older.FindCorruptFile().ShouldBeNull();
            if (random.OneIn(3)) disk.Restart();
            (disk.Node.Digest, disk.Node.Measure()).ShouldBe(before);
            _work.Check(disk.Node);

            void CorruptNextFile()
            {
                if (!intact.TryDequeue(out var file)) return;
                disk.Node.Disk.FlipBit(disk.Node.Values.Files.GetPath(file.Number), random.NextInt64(file.SizeBytes));
                corrupt.Add(file);
            }
        }
    }

    private void FillDisk() => disk.Node.Disk.CapacityBytes = disk.Node.Disk.UsedBytes + random.Next(2000);

    private void VerifyFiles(List<ValueFile> corrupt)
    {
        foreach (var file in disk.Index.Older.Files)
            file.Verify().Contains(null).ShouldBe(corrupt.Contains(file.File), "verification must find exactly the corrupt files");
    }

    /// <summary>The attempt may fail, but only with the errors that a node retries, and it must leave no files behind.</summary>
    private void AbandonRepairAfter(Action secondFault)
    {
        var (fileBytes, capacityBytes) = (disk.Node.FileBytes, disk.Node.Disk.CapacityBytes);
        var repair = new RangeRepair(disk.Node.Values, disk.Index, random.Next(5));
        var versions = ListMissing(repair);
        var received = random.Next(versions.Count + 1);
        foreach (var version in versions[..received]) repair.Add(version.ToStored());
        secondFault();
        var error = Record.Exception(() =>
        {
            foreach (var version in versions[received..]) repair.Add(version.ToStored());
            repair.Complete().ShouldNotBeNull("a repair that has received all versions must fit the index");
        });
        Check.That(error is null or DiskFullException or ValueUnavailableException, error);
        repair.Abandon();
        disk.Node.Disk.CapacityBytes = capacityBytes;
        disk.Node.FileBytes.ShouldBe(fileBytes, "an abandoned repair must delete its files");
    }

    private List<ModelVersion> ListMissing(RangeRepair repair) => repair.Keys is not { } keys
        ? []
        : [.. _work.Model.ListReadable(repair.MaxWatermark).Where(one => one.Revision <= repair.Revision
            && !repair.Next.IsAfter(KeyModel.ToBytes(one.Key), one.Revision) && !keys.EndsBefore(KeyModel.ToBytes(one.Key)))];

    /// <summary>An attempt requests no distant ranges, so that keys which no member has cannot delay the repair of other keys.</summary>
    private void CheckAttempts()
    {
        var slices = disk.Index.Older.All.OfType<SortedRun>().SelectMany(run => run.Slices).Where(slice => slice.File.File.IsCorrupt);
        var lost = slices.Select(slice => slice.File.FindCorruptKeys()).OfType<KeyRange>().ToList();
        if (lost is not [{ To: { } firstEnd } first, { To: { } secondEnd } second]) return;
        if (!second.StartsAfter(KeyRange.After(firstEnd)) && !first.StartsAfter(KeyRange.After(secondEnd))) return;
        using var repair = new RangeRepair(disk.Node.Values, disk.Index, random.Next(5));
        if (repair.Keys is { } keys) lost.Count(keys.Overlaps).ShouldBe(1);
    }

    private void RepairFromWrongMember()
    {
        var fileBytes = disk.Node.FileBytes;
        var repair = new RangeRepair(disk.Node.Values, disk.Index, random.Next(5));
        var versions = ListMissing(repair);
        var omitted = versions.DistinctBy(one => one.Key).FirstOrDefault(one => one.IsLive);
        foreach (var version in versions.Where(one => one.Key != omitted?.Key)) repair.Add(version.ToStored());
        if (omitted is not null) repair.Complete().HasValue.ShouldBeFalse($"the repair must notice that {omitted} is missing");
        repair.Abandon();
        disk.Node.FileBytes.ShouldBe(fileBytes);
    }

    /// <summary>
    /// Cutting a large delete can read ahead into another corrupt block. Like a node, the test then begins with the next corrupt file.
    /// </summary>
    private void Repair()
    {
        var first = random.Next(5);
        var files = disk.Index.Older.Files.Count(file => file.File.IsCorrupt);
        var attempts = disk.Index.Older.HasRangeTombstones ? files : 1;
        Enumerable.Range(first, attempts).Any(TryRepair).ShouldBeTrue($"one of {attempts} attempts must repair a file");
    }

    private bool TryRepair(int attempt)
    {
        var repair = new RangeRepair(disk.Node.Values, disk.Index, attempt);
        try
        {
            Complete(repair);
            repair.Dispose();
            return true;
        }
        catch (ValueUnavailableException)
        {
            repair.Abandon();
            return false;
        }
    }

    private void Complete(RangeRepair repair)
    {
        var missingBytes = ListMissing(repair).Sum(one => one.Key.Length + one.Value.Length);
        while (ListMissing(repair) is [_, ..] rest)
        {
            var page = rest.GroupBy(one => (one.Key, one.Revision)).Take(random.Next(rest.Count) + 1);
            foreach (var version in page.SelectMany(group => group)) repair.Add(version.ToStored());
        }

        repair.ReceivedBytes.ShouldBe(missingBytes);
        var outputs = repair.Complete().ShouldNotBeNull();
        new LayerStack(outputs).Files.ShouldNotBeEmpty();
        foreach (var file in new LayerStack(outputs).Files.Except(disk.Index.Older.Files))
            file.Versions(default, IVersionLayer.Newest).Where(one => one.Reference.HasValue != disk.Index.Sizes.BelongsOnDisk(one))
                .Select(ModelVersion.Of).ShouldBeEmpty();
        disk.Node.Store.Files.IndexChanges.Add(index => index.Replace(repair.Inputs, outputs));
        disk.Node.Publish();
    }
}
