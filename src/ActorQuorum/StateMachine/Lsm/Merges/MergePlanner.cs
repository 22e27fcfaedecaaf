using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm.SortedRuns;

namespace ActorQuorum.StateMachine.Lsm.Merges;

/// <summary>
/// Chooses which adjacent layers of the LSM tree to merge next (size-tiered LSM compaction). It uses only metadata and reads no file.
/// </summary>
/// <remarks>
/// A layer is a sorted run of SSTables or a range tombstone, and layers are ordered newest first. There are three kinds of merge:
/// <list type="number">
/// <item><see cref="ChooseRoutine"/> combines about four runs of similar size, to limit the number of layers that a read must
/// search.</item>
/// <item><see cref="ChooseIdleMerge"/> merges more eagerly while there are few writes.</item>
/// <item><see cref="ChooseSweep"/> merges all layers (a full compaction), to free the space of obsolete versions.</item>
/// </list>
/// Merges proceed one file at a time (see <see cref="MergeStep"/>), and each step must fit the available disk space and memory.
/// </remarks>
/// <param name="index">The index.</param>
/// <param name="store">Its files.</param>
internal sealed class MergePlanner(KeyIndexRoot index, ValueStore store)
{
    /// <summary>With more layers, reads become slow, so the leader throttles writes.</summary>
    public const int MaxLayers = 24;

    /// <summary>The layer limit if the keys are so long that a scan needs a lot of memory for each run.</summary>
    private const int MaxLayersOfLongKeys = 8;

    private const int MaxInputs = 12;
    private const int MaxUnfinished = 3;

    /// <summary>
    /// A run is merged with the newer ones once their total size is this many times its own, so that about four equal runs become one.
    /// </summary>
    private const double SizeRatio = 2.5;

    /// <summary>Like <see cref="SizeRatio"/>, for an idle store.</summary>
    private const double IdleSizeRatio = 0.25;

    /// <summary>
    /// An idle merge skips runs that are larger than the index divided by this number. Only a few runs can be that large.
    /// </summary>
    private const int LargeDivisor = 4;

    /// <summary>An idle merge is not worthwhile with this many layers or fewer.</summary>
    private const int FewLayers = 3;

    /// <summary>Runs smaller than <c>storage.index-memory</c> divided by this number count as equal in size.</summary>
    private const int SmallDivisor = 64;

    /// <summary>The lowest memory limit for the cursors of a scan, which hold a few blocks of each run.</summary>
    private const int MinCursorBytes = 1 << 20;

    private readonly LayerStack _layers = index.Older;

    /// <summary>The disk space that a merge may use temporarily.</summary>
    public long TemporaryBytes { get; init; } = long.MaxValue;

    /// <summary>The disk space that a merge may use permanently, when it expands a range tombstone into individual tombstones.</summary>
    public long SpareBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// The merges that have started but not finished. Each consists of its output run so far, and the remaining inputs directly below that
    /// run (<c>PendingInputs</c>).
    /// </summary>
    public IEnumerable<MergeChoice> Unfinished => Enumerable.Range(0, _layers.All.Length)
        .Where(at => _layers.All[at] is SortedRun { PendingInputs: > 0 })
        .Select(at => new MergeChoice(at, ((SortedRun)_layers.All[at]).PendingInputs + 1, IsContinuation: true));

    /// <summary>The space that the unfinished merges will need for individual tombstones.</summary>
    public long PendingTombstoneBytes => Unfinished.Sum(GetTombstoneBytes);

    /// <summary>
    /// Whether a range tombstone cannot be merged for lack of space, although the history is compacted up to its revision. The deletes at
    /// exactly the compaction revision are still readable, so a merge would have to expand them into individual tombstones.
    /// </summary>
    public bool HasUnmergeableRangeTombstone => Enumerable.Range(0, _layers.All.Length)
        .Any(at => _layers.All[at] is RangeTombstone rangeTombstone && rangeTombstone.LastRevision == index.Oldest
            && !HasSpaceForTombstones(new(at, 1)));

    /// <summary>Returns the number of layers above which merging counts as behind.</summary>
    public static int GetLayerLimit(LayerStack layers, ValueStoreOptions options) =>
        layers.CursorBytes > GetCursorLimit(options) ? MaxLayersOfLongKeys : MaxLayers;

    public bool IncludesOldestLayer(MergeChoice choice) => choice.End == _layers.All.Length;

    public bool CanContinue(MergeChoice unfinished) => GetLayers(unfinished).All(IsReadable);

    /// <summary>Returns the next routine merge, or null. The merge with the lowest cost per eliminated layer goes first.</summary>
    public MergeChoice? ChooseRoutine()
    {
        var candidates = Unfinished.Where(CanContinue).ToList();
        if (Unfinished.Count() < MaxUnfinished && (ChooseSimilar(SizeRatio, CanBegin) ?? ChooseSmallestPair()) is { } added)
            candidates.Add(added);
        return candidates.Count > 0 ? candidates.MinBy(GetCostPerLayer) : ChooseOutdated();
    }

    /// <summary>Returns a merge that makes reads faster, but is worth its cost only while there are few writes, or null.</summary>
    public MergeChoice? ChooseIdleMerge()
    {
        if (_layers.All.Length <= FewLayers) return null;
        return ChooseSimilar(IdleSizeRatio, choice => CanBegin(choice) && GetLayers(choice).All(IsMinorRun));

        bool IsMinorRun(ILayer layer) => layer is SortedRun run && run.UsedBytes <= _layers.UsedBytes / LargeDivisor;
    }

    /// <summary>
    /// Returns the next merge of a sweep (a merge of all layers), or null. If <paramref name="isFinal"/> is true, the merge frees the
    /// garbage (the compacted versions). Otherwise there are too many layers for one step, and the merge only reduces their number.
    /// </summary>
    public MergeChoice? ChooseSweep(out bool isFinal)
    {
        var end = _layers.All.Length;
        var first = end;
        while (first > 0 && IsReadable(_layers.All[first - 1]) && HasSpaceForTombstones(new(first - 1, end - first + 1))) first--;
        var all = new MergeChoice(first, end - first);

        // If little live data remains, a step cannot need much space, however many files it reads partially.
        var isSmall = _layers.UsedBytes - IndexDiskUsage.Of(index).GarbageBytes <= (LayerStack.FilesPerStep - 1) * store.IndexFileBytes;
        isFinal = isSmall ? FitsMemory(all) : FitsStep(all);
        if (isFinal) return all.Count > 0 ? all : null;

        // Reduce the number of layers: continue an unfinished merge, or else merge adjacent runs above the oldest layer, or else merge as
        // many of the oldest layers as fit.
        foreach (var unfinished in Unfinished.Where(choice => choice.First >= first)) return unfinished;
        for (var start = first; start < end - 2; start++)
        {
            var count = 0;
            while (start + count < end - 1 && _layers.All[start + count] is SortedRun && FitsStep(new(start, count + 1))) count++;
            if (count >= 2) return new(start, count);
        }

        while (!FitsStep(all)) all = new(all.First + 1, all.Count - 1);
        return all;
    }

    /// <summary>
    /// Whether lack of disk space is holding merges back: there are too many layers, and a planner without space limits would find a merge.
    /// </summary>
    public bool LacksSpace() =>
        _layers.All.Length > GetLayerLimit(_layers, store.Options) && new MergePlanner(index, store).ChooseRoutine() is not null;

    private static long GetCursorLimit(ValueStoreOptions options) => Math.Max(MinCursorBytes, 4 * options.IndexMemoryBytes);

    private static long GetSize(ILayer layer) =>
        layer is RangeTombstone rangeTombstone ? rangeTombstone.WrittenBytes : ((SortedRun)layer).UsedBytes;

    private static bool IsReadable(ILayer layer) =>
        layer is RangeTombstone || (layer is SortedRun run && !run.Files.Any(file => file.File.IsCorrupt));

    private IEnumerable<ILayer> GetLayers(MergeChoice choice) => _layers.All.Skip(choice.First).Take(choice.Count);

    private long GetCostPerLayer(MergeChoice choice) => GetLayers(choice).Sum(GetSize) / (choice.Count - 1);

    /// <summary>
    /// Returns the newest group of adjacent layers in which the newer ones together are at least <paramref name="sizeRatio"/> times the
    /// size of the oldest, or null.
    /// </summary>
    private MergeChoice? ChooseSimilar(double sizeRatio, Func<MergeChoice, bool> isAllowed)
    {
        var smallBytes = Math.Max(1, store.Options.IndexMemoryBytes / SmallDivisor);
        for (var first = 0; first < _layers.All.Length; first++)
        {
            MergeChoice? best = null;
            var newerBytes = 0L;
            for (var count = 1; count <= MaxInputs && isAllowed(new(first, count)); count++)
            {
                var sizeBytes = Math.Max(smallBytes, GetSize(_layers.All[first + count - 1]));
                if (newerBytes >= sizeRatio * sizeBytes) best = new(first, count);
                newerBytes += sizeBytes;
            }

            if (best is not null) return best;
        }

        return null;
    }

    /// <summary>
    /// The fallback when the layer count nears its limit, but the limits of a step rule out all merges of similar runs. Two layers always
    /// fit.
    /// </summary>
    private MergeChoice? ChooseSmallestPair()
    {
        if (_layers.All.Length < GetLayerLimit(_layers, store.Options) * 3 / 4) return null;
        var pairs = Enumerable.Range(0, _layers.All.Length).Select(first => new MergeChoice(first, 2)).Where(CanBegin).ToList();
        return pairs.Count > 0 ? pairs.MinBy(pair => GetLayers(pair).Sum(GetSize)) : null;
    }

    /// <summary>Returns a run to rewrite because its files have an old format, which does not limit their size.</summary>
    private MergeChoice? ChooseOutdated()
    {
        for (var at = 0; at < _layers.All.Length; at++)
        {
            var isOutdated = _layers.All[at] is SortedRun run
                && run.Files.Any(file => file.Metadata.Format < SSTableMetadata.CurrentFormat);
            if (isOutdated && CanBegin(new(at, 1))) return new(at, 1);
        }

        return null;
    }

    private bool CanBegin(MergeChoice choice) =>
        choice.End <= _layers.All.Length && GetLayers(choice).All(IsReadable)
        && !Unfinished.Any(other => other.First < choice.End && choice.First < other.End)
        && FitsStep(choice) && HasSpaceForTombstones(choice) && GetNeededSpace(choice) <= TemporaryBytes;

    /// <summary>
    /// Whether one step stays within the disk and memory limits. During a merge, each input run has one file that is partly copied and
    /// cannot be deleted yet.
    /// </summary>
    private bool FitsStep(MergeChoice choice)
    {
        var partialFileBytes = GetLayers(choice).OfType<SortedRun>().Sum(run => Math.Min(run.LargestFileBytes, store.IndexFileBytes));
        return partialFileBytes <= (LayerStack.FilesPerStep - 1) * store.IndexFileBytes && FitsMemory(choice);
    }

    private bool FitsMemory(MergeChoice choice) =>
        choice.Count <= 2 || GetLayers(choice).OfType<SortedRun>().Sum(run => run.CursorBytes) <= GetCursorLimit(store.Options);

    private long GetNeededSpace(MergeChoice choice)
    {
        var runs = GetLayers(choice).OfType<SortedRun>().ToList();
        return Math.Min(runs.Sum(run => run.UsedBytes), runs.Sum(run => run.LargestFileBytes) + store.IndexFileBytes);
    }

    /// <summary>Uses at most half of the spare space, because concurrent writes consume it too.</summary>
    private bool HasSpaceForTombstones(MergeChoice choice) => GetTombstoneBytes(choice) <= SpareBytes / 2;

    /// <summary>
    /// Returns the size of the tombstones that a merge writes. A compacted range tombstone needs none if the merge includes the oldest
    /// layer.
    /// </summary>
    private long GetTombstoneBytes(MergeChoice choice) => GetLayers(choice).OfType<RangeTombstone>()
        .Where(rangeTombstone => rangeTombstone.LastRevision >= index.Oldest || !IncludesOldestLayer(choice))
        .Sum(rangeTombstone => rangeTombstone.WrittenBytes);
}
