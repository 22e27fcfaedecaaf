using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Lsm;

/// <summary>The rules of "Merging" in docs/internals/storage.md. The planner reads no file, so the layers are only summaries.</summary>
[Trait("Kind", "gate")]
public sealed class MergePlannerTests : IDisposable
{
    private const int FileBytes = 1 << 20;
    private const long Compacted = 10;

    private readonly ValueStore _store =
        new(new SimulatedDisk(1), "data/values", new() { IndexMemoryBytes = FileBytes }) { IndexFileBytes = FileBytes };

    public void Dispose() => _store.Dispose();

    [Fact]
    public void Four_equal_runs_are_merged_but_three_are_not()
    {
        Plan(Runs(4)).ChooseRoutine().ShouldBe(new(0, 4));
        Plan(Runs(3)).ChooseRoutine().ShouldBeNull();
    }

    [Fact]
    public void No_merge_reads_a_corrupt_run_or_a_memtable()
    {
        foreach (var unreadable in (ILayer[])[Run(isCorrupt: true), new Memtable(new KeyIndex().Current)])
        {
            Plan(Run(), Run(), unreadable, Run()).ChooseRoutine().ShouldBeNull();
            Plan(Run(), Run(), unreadable, Run()).ChooseSweep(out _).ShouldBe(new(3, 1));
            Plan(Run(pendingInputs: 1), unreadable).ChooseRoutine().ShouldBeNull();
        }
    }

    [Fact]
    public void An_unfinished_merge_continues_and_keeps_its_inputs()
    {
        Plan(Run(), Run(), Run(pendingInputs: 1), Run()).ChooseRoutine().ShouldBe(new(2, 2, IsContinuation: true));
        Plan([Run(), Run(pendingInputs: 1), .. Runs(10)]).ChooseSweep(out _).ShouldBe(new(1, 2, IsContinuation: true));
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void At_most_three_merges_are_unfinished(int blocked, bool begins)
    {
        var unfinished = Enumerable.Range(0, blocked).SelectMany(_ => (ILayer[])[Run(pendingInputs: 1), Run(isCorrupt: true)]);

        Plan([.. Runs(4), .. unfinished]).ChooseRoutine().HasValue.ShouldBe(begins);
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(4, false)]
    public void A_merge_needs_free_space_for_one_step(int freeFiles, bool begins)
    {
        var planner = new MergePlanner(Index(Runs(4, files: 5)), _store) { TemporaryBytes = freeFiles * FileBytes };

        planner.ChooseRoutine().HasValue.ShouldBe(begins);
    }

    [Theory]
    [InlineData(17, 2000, false, false)]
    [InlineData(18, 2000, true, false)]
    [InlineData(24, 2000, true, false)]
    [InlineData(25, 2000, true, true)]
    [InlineData(5, 900_000, false, false)]
    [InlineData(9, 900_000, true, true)]
    public void The_smallest_pair_is_merged_before_the_layer_limit_slows_writers(int layers, int blockBytes, bool merges, bool isBehind)
    {
        var planner = Plan([.. Enumerable.Range(0, layers).Select(at => Run(20_000L << at, blockBytes: blockBytes))]);

        planner.ChooseRoutine().ShouldBe(merges ? new(0, 2) : null);
        planner.LacksSpace().ShouldBe(isBehind);
    }

    [Theory]
    [InlineData(Compacted + 1, true, true)]
    [InlineData(Compacted + 1, false, false)]
    [InlineData(Compacted, false, false)]
    [InlineData(Compacted - 1, false, true)]
    public void The_tombstones_of_a_large_delete_take_at_most_half_of_the_spare_space(long revision, bool hasSpace, bool isMerged)
    {
        var removal = new RangeTombstone(revision, 0, [new(KeyRange.All, 1, 100_000)]);
        var planner = new MergePlanner(Index(removal, Run()), _store) { SpareBytes = (2 * removal.WrittenBytes) - (hasSpace ? 0 : 1) };

        planner.ChooseSweep(out _).ShouldBe(isMerged ? new(0, 2) : new(1, 1));
        planner.HasUnmergeableRangeTombstone.ShouldBe(revision == Compacted);
        Plan(Run(pendingInputs: 1), removal, Run()).PendingTombstoneBytes.ShouldBe(removal.WrittenBytes);
    }

    [Fact]
    public void A_full_merge_of_many_runs_spares_the_oldest_run_until_the_rest_fits_into_one_step()
    {
        (Plan(Runs(12)).ChooseSweep(out var isFinal), isFinal).ShouldBe((new(0, 8), false));
        (Plan(Runs(8)).ChooseSweep(out isFinal), isFinal).ShouldBe((new(0, 8), true));

        var onlyGarbage = Index(Runs(12)) with { Sizes = default };
        (new MergePlanner(onlyGarbage, _store).ChooseSweep(out isFinal), isFinal).ShouldBe((new(0, 12), true));
    }

    [Fact]
    public void A_run_of_the_first_format_is_rewritten()
    {
        var outdated = Run();
        outdated.Files[0].Metadata.Format = SSTableMetadata.FirstFormat;

        Plan(Run(), outdated).ChooseRoutine().ShouldBe(new(1, 1));
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(3, 2)]
    public void An_unfinished_merge_ends_when_another_merge_replaces_one_of_its_inputs(int firstReplaced, int pendingInputs)
    {
        var layers = new LayerStack([Run(pendingInputs: 2), .. Runs(5)]);

        var merged = layers.Replace(layers.All.Slice(firstReplaced, 2), [Run()]);

        ((SortedRun)merged.All[0]).PendingInputs.ShouldBe(pendingInputs);
        if (pendingInputs > 0) merged.All[0].ShouldBeSameAs(layers.All[0], "the running step must still find its output");
    }

    private static KeyIndexRoot Index(params ILayer[] layers)
    {
        var liveBytes = layers.Sum(layer => layer.Bytes.Keys);
        return new KeyIndex(new([.. layers]), new(liveBytes, liveBytes), Compacted, new([], 20, Compacted), LeaseTable.Empty).Current;
    }

    private MergePlanner Plan(params ILayer[] layers) => new(Index(layers), _store);

    private ILayer[] Runs(int count, int files = 1) => [.. Enumerable.Range(0, count).Select(_ => Run(files: files))];

    private SortedRun Run(long sizeBytes = FileBytes, int files = 1, int blockBytes = 2000, bool isCorrupt = false, int pendingInputs = 0)
    {
        var summary = new SSTableMetadata { SizeBytes = sizeBytes, Bytes = new(sizeBytes, 0), LargestBlockBytes = blockBytes };
        var slices = Enumerable.Range(1, files).Select(file => new SSTableSlice(new(_store, new(file) { IsCorrupt = isCorrupt }, summary)));
        return new([.. slices], null, pendingInputs);
    }
}
