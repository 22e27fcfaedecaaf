using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Lsm;

/// <summary>Does the background work on the index files of a <see cref="ValueFixture"/>.</summary>
internal static class IndexFixture
{
    public static ValueFixture Create(long memoryBytes = 1 << 20, ProcessorSet? processors = null, int segmentBytes = 16_000)
    {
        var options = ValueFixture.Options with { IndexMemoryBytes = memoryBytes, BlockBytes = 256, FileBytes = segmentBytes };
        return new(options, processors, ValueFiles.IndexSuffix);
    }

    /// <summary>Takes a snapshot that lists index files, and deletes all files that it releases.</summary>
    public static SnapshotFile Flush(this ValueFixture fixture)
    {
        fixture.Store.Files.SealIndex();
        var snapshot = fixture.TakeSnapshot();
        fixture.Publish();
        var files = fixture.Values.Files;
        var unused = files.Indexes.Where(file => !fixture.Snapshots.RefersTo(file.Number));
        foreach (var file in unused.Concat(files.All.Where(file => file.State == ValueFileState.Retired)).ToList())
        {
            (file.HasReaders || file.State == ValueFileState.Open).ShouldBeFalse("a file was not released");
            files.Delete(file);
        }

        return snapshot;
    }

    /// <summary>Merges adjacent layers, or takes only the first steps of that. Returns the size of the moved values.</summary>
    public static long Merge(
        this ValueFixture fixture, int first = 0, int count = int.MaxValue, bool movesValues = false, int steps = int.MaxValue)
    {
        count = Math.Min(count, fixture.Store.View.Index.Older.All.Length - first);
        if (count <= 0) return 0;
        if (fixture.Plan().Unfinished.Any(other => other.First < first + count && first < other.End))
        {
            fixture.ContinueMerges(steps);
            return 0;
        }

        fixture.Values.Writer.Seal();
        var emptied = fixture.Values.Files.All.Where(_ => movesValues).Select(file => file.Number).ToHashSet();
        var mover = new ValueMover(fixture.Values) { FilesToEmpty = emptied };

        var hasMore = fixture.Step(new(first, count), mover);
        for (var taken = 1; hasMore && taken < steps; taken++) hasMore = fixture.Step(new(first, count + 1, IsContinuation: true), mover);
        mover.Release();
        return mover.MovedBytes;
    }

    /// <summary>Takes further steps of the merges that have begun.</summary>
    public static void ContinueMerges(this ValueFixture fixture, int steps = int.MaxValue)
    {
        for (var taken = 0; taken < steps && fixture.Plan().Unfinished.Any(); taken++) fixture.Step(fixture.Plan().Unfinished.First());
    }

    public static MergePlanner Plan(this ValueFixture fixture) => new(fixture.Store.View.Index, fixture.Values);

    /// <summary>Takes one step of a merge, and returns whether more must follow.</summary>
    public static bool Step(this ValueFixture fixture, MergeChoice choice, ValueMover? mover = null)
    {
        var index = fixture.Store.View.Index;
        var hasTree = index.Older.All[choice.First..choice.End].OfType<Memtable>().Any();
        var step = new MergeStep(fixture.Values, index.Older, choice, index.Watermark) { IsBounded = !hasTree, Values = mover };
        while (step.Outputs is null) step.Advance(500);
        fixture.Store.Files.IndexChanges.Add(step);
        fixture.Publish();
        return step.Outputs.Value.Length > 1;
    }

    public static KeySizes Measure(this ValueFixture fixture)
    {
        var index = fixture.Store.View.Index;
        fixture.Store.Files.IndexChanges.Add(current => current.SetMeasured(index, index.MeasureHistory()));
        fixture.Publish();
        return fixture.Store.View.Index.Sizes;
    }

    /// <summary>Replaces the state by a transfer, which continues the rig's snapshot if it leaves something out.</summary>
    public static void Import(this ValueFixture fixture, ISnapshotSource transfer)
    {
        fixture.Values.Writer.Seal();
        var (head, values) = (StateHeader.Read(transfer), new ValueCopier(fixture.Values, _ => { }));
        var earlier = head.Since > 0 ? (SSTableManifest)fixture.Snapshots.Newest!.References!.Keys! : null;
        var import = new IndexImport(fixture.Values, values, head, earlier, fixture.Store.View.Index);
        var restore = fixture.Store.BeginRestore(current: null);
        restore.Read(transfer, head, import);
        restore.Install();
        import.Release();
        values.Release();
    }

    public static long CountReadBytes(this ValueFixture fixture, Action read)
    {
        var before = fixture.Files.ReadBytes;
        read();
        return fixture.Files.ReadBytes - before;
    }

    public static void Publish(this ValueFixture fixture)
    {
        fixture.Store.Publish(fixture.Index, 1);
        fixture.Store.NotifyPublished();
    }
}
