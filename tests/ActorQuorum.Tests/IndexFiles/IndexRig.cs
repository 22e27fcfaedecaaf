using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Captures;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Runs;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.IndexFiles;

/// <summary>Does the background work on the index files of a <see cref="ValueRig"/>.</summary>
internal static class IndexRig
{
    public static ValueRig Create(long memoryBytes = 1 << 20, ProcessorSet? processors = null, int segmentBytes = 16_000)
    {
        var options = ValueRig.Options with { IndexMemoryBytes = memoryBytes, BlockBytes = 256, FileBytes = segmentBytes };
        return new(options, processors, ValueFiles.IndexSuffix);
    }

    /// <summary>Takes a snapshot that lists index files, and deletes all files that it releases.</summary>
    public static SnapshotFile Flush(this ValueRig rig)
    {
        rig.Store.Files.SealIndex();
        var snapshot = rig.TakeSnapshot();
        rig.Publish();
        var files = rig.Values.Files;
        var unused = files.Indexes.Where(file => !rig.Snapshots.RefersTo(file.Number));
        foreach (var file in unused.Concat(files.All.Where(file => file.State == ValueFileState.Retired)).ToList())
        {
            (file.HasReaders || file.State == ValueFileState.Open).ShouldBeFalse("a file was not released");
            files.Delete(file);
        }

        return snapshot;
    }

    /// <summary>Merges adjacent layers, or takes only the first steps of that. Returns the size of the moved values.</summary>
    public static long Merge(
        this ValueRig rig, int first = 0, int count = int.MaxValue, bool movesValues = false, int steps = int.MaxValue)
    {
        count = Math.Min(count, rig.Store.View.Index.Older.All.Length - first);
        if (count <= 0) return 0;
        if (rig.Plan().Unfinished.Any(other => other.First < first + count && first < other.End))
        {
            rig.ContinueMerges(steps);
            return 0;
        }

        rig.Values.Writer.Seal();
        var emptied = rig.Values.Files.All.Where(_ => movesValues).Select(file => file.Number).ToHashSet();
        var mover = new ValueMover(rig.Values) { Emptied = emptied };

        var hasMore = rig.Step(new(first, count), mover);
        for (var taken = 1; hasMore && taken < steps; taken++) hasMore = rig.Step(new(first, count + 1, Continues: true), mover);
        mover.Release();
        return mover.MovedBytes;
    }

    /// <summary>Takes further steps of the merges that have begun.</summary>
    public static void ContinueMerges(this ValueRig rig, int steps = int.MaxValue)
    {
        for (var taken = 0; taken < steps && rig.Plan().Unfinished.Any(); taken++) rig.Step(rig.Plan().Unfinished.First());
    }

    public static MergePlanner Plan(this ValueRig rig) => new(rig.Store.View.Index, rig.Values);

    /// <summary>Takes one step of a merge, and returns whether more must follow.</summary>
    public static bool Step(this ValueRig rig, MergeChoice choice, ValueMover? mover = null)
    {
        var index = rig.Store.View.Index;
        var hasTree = index.Older.All[choice.First..choice.End].OfType<MemoryRun>().Any();
        var step = new MergeStep(rig.Values, index.Older, choice, index.Horizon) { IsBounded = !hasTree, Values = mover };
        while (step.Outputs is null) step.Advance(500);
        rig.Store.Files.IndexChanges.Add(step);
        rig.Publish();
        return step.Outputs.Value.Length > 1;
    }

    public static KeySizes Measure(this ValueRig rig)
    {
        var index = rig.Store.View.Index;
        rig.Store.Files.IndexChanges.Add(current => current.SetMeasured(index, index.MeasureHistory()));
        rig.Publish();
        return rig.Store.View.Index.Sizes;
    }

    /// <summary>Replaces the state by a transfer, which continues the rig's snapshot if it leaves something out.</summary>
    public static void Import(this ValueRig rig, ISnapshotSource transfer)
    {
        rig.Values.Writer.Seal();
        var (head, values) = (StateHead.Read(transfer), new ValueCopier(rig.Values, _ => { }));
        var earlier = head.Since > 0 ? (FileList)rig.Snapshots.Newest!.References!.Keys! : null;
        var import = new IndexImport(rig.Values, values, head, earlier, rig.Store.View.Index);
        var restore = rig.Store.BeginRestore(current: null);
        restore.Read(transfer, head, import);
        restore.Install();
        import.Release();
        values.Release();
    }

    public static long CountReadBytes(this ValueRig rig, Action read)
    {
        var before = rig.Files.ReadBytes;
        read();
        return rig.Files.ReadBytes - before;
    }

    public static void Publish(this ValueRig rig)
    {
        rig.Store.Publish(rig.Index, 1);
        rig.Store.Announce();
    }
}
