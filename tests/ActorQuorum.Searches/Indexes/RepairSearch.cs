using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Merges;
using ActorQuorum.StateMachine.Runs;
using ActorQuorum.Tests.IndexFiles;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Indexes;

/// <summary>Damaged index files give no wrong answer, and repairs restore their content. The model acts as the other member.</summary>
internal sealed class RepairSearch(Random random, IndexDisk disk)
{
    private readonly Workload _work = new(random, disk.Rig);

    [SearchKind("indexrepairs", seeds: 40)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        new RepairSearch(random, new(random, FeatureLevel.Current, hasCache: false)).Explore();
    }

    private void Explore()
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
            if (disk.Index.Older.HasTrees) disk.Flush();
            var before = (disk.Rig.Digest, disk.Rig.Measure());

            // Cutting a removal reads the layers below it, so a second damaged file could stop the repair.
            var files = disk.Index.Older.Files.Select(file => file.File).Distinct().OrderBy(_ => random.Next())
                .Take(disk.Index.Older.HasRemovals ? 1 : random.Next(1, 4)).ToList();
            foreach (var file in files) disk.Rig.Disk.FlipBit(disk.Rig.Values.Files.GetPath(file.Number), random.NextInt64(file.SizeBytes));
            if (Record.Exception(() => _work.Reads.Check(disk.Index, _work.Horizon.Highest, _work.Model.Revision)) is { } failure)
                failure.ShouldBeOfType<ValueUnavailableException>();
            foreach (var file in disk.Index.Older.Files) file.Verify().Contains(null).ShouldBe(files.Contains(file.File));
            if (random.OneIn(3)) RepairFromWrongMember();
            if (files.Count > 1) CheckAttempts();

            // After a restart, each part of a divided file can need its own repair.
            var parts = disk.Index.Older.Files.Count(file => file.File.IsDamaged);
            for (var left = parts; left > 0 && disk.Index.Older.Damaged is not null; left--) Repair();
            disk.Index.Older.FindDamaged().ShouldBeNull();
            if (random.OneIn(3)) disk.Restart();
            (disk.Rig.Digest, disk.Rig.Measure()).ShouldBe(before);
            _work.Check(disk.Rig);
        }
    }

    private List<ModelVersion> ListMissing(RangeRepair repair) => repair.Keys is not { } keys
        ? []
        : [.. _work.Model.ListReadable(repair.MaxHorizon).Where(one => one.Revision <= repair.Revision
            && !repair.Next.IsAfter(KeyModel.ToBytes(one.Key), one.Revision) && !keys.EndsBefore(KeyModel.ToBytes(one.Key)))];

    /// <summary>Keys that no member has must not hold up the repair of other keys. So an attempt asks for no distant ranges.</summary>
    private void CheckAttempts()
    {
        var slices = disk.Index.Older.All.OfType<FileRun>().SelectMany(run => run.Slices).Where(slice => slice.File.File.IsDamaged);
        var lost = slices.Select(slice => slice.File.FindDamagedKeys()).OfType<KeyRange>().ToList();
        if (lost is not [{ To: { } firstEnd } first, { To: { } secondEnd } second]) return;
        if (!second.StartsAfter(KeyRange.After(firstEnd)) && !first.StartsAfter(KeyRange.After(secondEnd))) return;
        using var repair = new RangeRepair(disk.Rig.Values, disk.Index, random.Next(5));
        if (repair.Keys is { } keys) lost.Count(keys.Overlaps).ShouldBe(1);
    }

    private void RepairFromWrongMember()
    {
        var fileBytes = disk.Rig.FileBytes;
        var repair = new RangeRepair(disk.Rig.Values, disk.Index, random.Next(5));
        var versions = ListMissing(repair);
        var omitted = versions.DistinctBy(one => one.Key).FirstOrDefault(one => one.IsLive);
        foreach (var version in versions.Where(one => one.Key != omitted?.Key)) repair.Add(version.ToStored());
        if (omitted is not null) repair.Complete().HasValue.ShouldBeFalse();
        repair.Abandon();
        disk.Rig.FileBytes.ShouldBe(fileBytes);
    }

    private void Repair()
    {
        using var repair = new RangeRepair(disk.Rig.Values, disk.Index, random.Next(5));
        var missingBytes = ListMissing(repair).Sum(one => one.Key.Length + one.Value.Length);
        while (ListMissing(repair) is [_, ..] rest)
        {
            var page = rest.GroupBy(one => (one.Key, one.Revision)).Take(random.Next(rest.Count) + 1);
            foreach (var version in page.SelectMany(group => group)) repair.Add(version.ToStored());
        }

        repair.ReceivedBytes.ShouldBe(missingBytes);
        var outputs = repair.Complete().ShouldNotBeNull();
        new RunSet(outputs).Files.ShouldNotBeEmpty();
        foreach (var file in new RunSet(outputs).Files.Except(disk.Index.Older.Files))
            file.Versions(default, IKeyRun.Newest).All(one => one.Reference.HasValue == disk.Index.Sizes.BelongsOnDisk(one)).ShouldBeTrue();
        disk.Rig.Store.Files.IndexChanges.Add(index => index.Replace(repair.Inputs, outputs));
        disk.Rig.Publish();
    }
}
