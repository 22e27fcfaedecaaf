using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;
using ActorQuorum.StateMachine.Runs;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Indexes;

/// <summary>The planner keeps the rules of "Merging" in docs/internals/storage.md. It reads no file, so the layers are made up.</summary>
internal sealed class PlanSearch(Random random, ValueStore store)
{
    private const long Compacted = 10;
    private const int FileBytes = 1 << 20;
    private const int MemoryBytes = 1 << 20;

    private readonly List<ILayer> _layers = [];
    private readonly List<MergeChoice> _unfinished = [];
    private readonly long _roomBytes = random.Pick(long.MaxValue, random.Next(8 * FileBytes));
    private readonly long _spareBytes = random.Pick(long.MaxValue, random.Next(FileBytes));
    private readonly bool _isBounded = !random.OneIn(4);

    [SearchKind("indexplans", seeds: 4)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        using var store = new ValueStore(new SimulatedDisk(seed), "data/values", new() { IndexMemoryBytes = MemoryBytes });
        store.IndexFileBytes = FileBytes;
        for (var round = 0; round < 1000; round++) new PlanSearch(random, store).Check();
    }

    private static bool IsIntact(ILayer layer) => layer is not MemoryRun && new RunSet([layer]).Damaged is null;

    private static bool IsOutdated(ILayer layer) => layer is FileRun run && run.Files[0].Summary.Format == KeyFileSummary.FirstFormat;

    private void Check()
    {
        DrawLayers();
        var layers = new RunSet([.. _layers]);
        var contentBytes = _layers.Sum(layer => layer.Bytes.Keys);
        var index = new KeyIndex(layers, new(contentBytes, contentBytes), Compacted, new([], 20, Compacted), LeaseTable.Empty).Current;
        var planner = new MergePlanner(index, store) { RoomBytes = _roomBytes, SpareBytes = _spareBytes, IsBounded = _isBounded };
        planner.Unfinished.ShouldBe(_unfinished);
        planner.PendingRemovalBytes.ShouldBe(_unfinished.Sum(MeasureTombstones));
        planner.KeepsCompactedRemoval.ShouldBe(
            _layers.OfType<Removal>().Any(removal => removal.LastRevision == Compacted && 2 * removal.WrittenBytes > _spareBytes));
        layers.StepBytes.ShouldBe(layers.Files.Select(file => file.Summary.SizeBytes).Order().TakeLast(9).Sum());
        var isBehind = _layers.Count > (layers.CursorBytes > 4 * MemoryBytes ? 8 : 24);
        if (!isBehind) planner.LacksRoom().ShouldBeFalse();
        else if (_layers.All(IsIntact)) planner.LacksRoom().ShouldBeTrue();
        else if (!_layers.Any(IsIntact)) planner.LacksRoom().ShouldBeFalse();
        CheckRoutine(planner.ChooseRoutine(), isBehind);
        CheckSweep(planner.ChooseSweep(out var isFinal), isFinal);
        CheckSweepOfGarbage(index with { Sizes = default });
        CheckRest(planner.ChooseAtRest(), layers);
    }

    /// <summary>If nothing remains, one step needs no room. A full disk must then not wait for other merges.</summary>
    private void CheckSweepOfGarbage(KeyIndexRoot emptied)
    {
        new MergePlanner(emptied, store).ChooseSweep(out var isFinal);
        if (_layers.All(IsIntact)) isFinal.ShouldBe(_layers.Count <= 2 || emptied.Older.CursorBytes <= 4 * MemoryBytes);
    }

    private void CheckRest(MergeChoice? choice, RunSet layers)
    {
        if (choice is not { } resting)
        {
            for (var at = 0; _isBounded && _layers.Count > 3 && at < _layers.Count - 1; at++)
            {
                if (_layers[at] is FileRun newer && _layers[at + 1] is FileRun older && newer.UsedBytes >= older.UsedBytes)
                    (4 * newer.UsedBytes <= layers.UsedBytes && MayBegin(new(at, 2))).ShouldBeFalse("small runs slow the reads");
            }

            return;
        }

        (_isBounded && _layers.Count > 3 && resting.Count > 1 && MayBegin(resting)).ShouldBeTrue();
        Take(resting).All.All(layer => layer is FileRun run && 4 * run.UsedBytes <= layers.UsedBytes).ShouldBeTrue();
    }

    private void CheckRoutine(MergeChoice? routine, bool isBehind)
    {
        var resumable = _unfinished.FindAll(choice => Take(choice).All.All(IsIntact));
        if (routine is { } chosen)
        {
            (chosen.Continues ? resumable.Contains(chosen) : MayBegin(chosen)).ShouldBeTrue();
            if (chosen.Count == 1) (_isBounded && IsOutdated(_layers[chosen.First])).ShouldBeTrue();
            else if (!chosen.Continues) CheckNewMerge(chosen);
            return;
        }

        resumable.ShouldBeEmpty();
        for (var at = 0; at < _layers.Count && _unfinished.Count < 3; at++)
        {
            (_isBounded && IsOutdated(_layers[at]) && MayBegin(new(at, 1))).ShouldBeFalse("an old file must be rewritten");
            (isBehind && MayBegin(new(at, 2))).ShouldBeFalse("writers wait for a merge");
            var sizes = _layers.Skip(at).Take(4).Select(layer => (layer as FileRun)?.UsedBytes).Distinct().ToList();
            (sizes is [> 0] && MayBegin(new(at, 4))).ShouldBeFalse("four equal runs must become one");
        }
    }

    /// <summary>While the layers are few, a run is rewritten only together with much more new data.</summary>
    private void CheckNewMerge(MergeChoice chosen)
    {
        _unfinished.Count.ShouldBeLessThan(3);
        chosen.Count.ShouldBeLessThanOrEqualTo(12);
        if (_layers.Count >= (Take(new(0, _layers.Count)).CursorBytes > 4 * MemoryBytes ? 6 : 18) || Take(chosen).HasRemovals) return;
        var sizes = Take(chosen).All.Select(layer => Math.Max(MemoryBytes / 64, layer.Bytes.Keys)).ToList();
        sizes.Sum().ShouldBeGreaterThan(3 * sizes[^1]);
    }

    private void CheckSweep(MergeChoice? sweep, bool isFinal)
    {
        sweep.HasValue.ShouldBe(MayRewrite(new(_layers.Count - 1, 1)));
        if (sweep is not { } chosen) return;
        MayRewrite(chosen).ShouldBeTrue();
        (chosen.Continues ? _unfinished.Contains(chosen) : Fits(chosen)).ShouldBeTrue();
        if (isFinal) (chosen.End, chosen.First > 0 && MayRewrite(new(chosen.First - 1, chosen.Count + 1))).ShouldBe((_layers.Count, false));
        else chosen.Count.ShouldBeGreaterThan(1, "a sweep must make progress");
        if (!MayRewrite(new(0, _layers.Count))) return;
        isFinal.ShouldBe(Fits(new(0, _layers.Count)));
        if (isFinal) return;
        chosen.Continues.ShouldBe(_unfinished.Count > 0, "each unfinished merge holds room");
        var hasNewerPair = _layers.Zip(_layers.Skip(1).SkipLast(1)).Any(pair => pair is (FileRun, FileRun));
        if (chosen.Continues || !hasNewerPair) return;
        (chosen.End < _layers.Count && !Take(chosen).HasRemovals).ShouldBeTrue("only the last merge may rewrite the oldest run");
    }

    private RunSet Take(MergeChoice choice) => new([.. _layers.GetRange(choice.First, choice.Count)]);

    private long MeasureTombstones(MergeChoice choice) => Take(choice).All.OfType<Removal>()
        .Sum(removal => choice.End == _layers.Count && removal.LastRevision < Compacted ? 0 : removal.WrittenBytes);

    /// <summary>The output, and one partly used file of each input.</summary>
    private long MeasureStep(MergeChoice choice) =>
        FileBytes + Take(choice).All.OfType<FileRun>().Sum(run => run.Files[0].Summary.SizeBytes);

    private bool Fits(MergeChoice choice) =>
        choice.Count <= 2 || (MeasureStep(choice) <= 9 * FileBytes && Take(choice).CursorBytes <= 4 * MemoryBytes);

    private bool MayRewrite(MergeChoice choice) =>
        Take(choice).All.All(IsIntact) && (choice.Continues || 2 * MeasureTombstones(choice) <= _spareBytes);

    private bool MayBegin(MergeChoice choice) => choice.End <= _layers.Count && MayRewrite(choice) && Fits(choice)
        && _unfinished.All(other => other.End <= choice.First || other.First >= choice.End)
        && (Take(choice).FileBytes <= _roomBytes || (_isBounded && MeasureStep(choice) <= _roomBytes));

    private void DrawLayers()
    {
        var count = random.Next(1, random.Pick(6, 12, 30));
        var rarity = random.Pick(1, 3, 10, 1000);
        var blockBytes = random.Pick(2000, 200_000, 900_000);
        int[] sizes = [random.Pick(1000, FileBytes), .. random.Few(2, () => random.Next(1, FileBytes))];
        for (var at = 0; at < count; at++)
        {
            var pending = at >= _unfinished.LastOrDefault().End && random.OneIn(rarity) ? random.Next(Math.Min(4, count - at)) : 0;
            if (pending > 0) _unfinished.Add(new(at, pending + 1, Continues: true));
            var sizeBytes = random.Pick(sizes);
            var summary = new KeyFileSummary { SizeBytes = sizeBytes, Bytes = new(sizeBytes, 0), LargestBlockBytes = blockBytes };
            if (random.OneIn(rarity)) summary.Format = KeyFileSummary.FirstFormat;
            var slices = Enumerable.Range(1, random.Pick(1, 1, 5))
                .Select(number => new FileSlice(new(store, new(number) { IsDamaged = random.OneIn(rarity * rarity) }, summary)));
            _layers.Add(pending == 0 && random.OneIn(2 * rarity) ? DrawOtherLayer() : new FileRun([.. slices], null, pending));
        }
    }

    private ILayer DrawOtherLayer() => random.OneIn(4)
        ? new MemoryRun(new KeyIndex().Current)
        : new Removal(Compacted + random.Next(-1, 2), 0, [new(KeyRange.All, 1, random.Next(200, FileBytes / 4))]);
}
