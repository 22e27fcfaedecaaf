using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// An immutable stack of LSM tree layers, newest first, which can be read as a whole. A layer is a frozen memtable, a sorted run of
/// SSTables or a range tombstone. A lookup searches the layers from the top and stops at the first that has the key, and a scan merges
/// them. <see cref="KeyIndex"/> keeps everything below its active memtable in such a stack.
/// </summary>
internal sealed class LayerStack
{
    /// <summary>The maximum number of files that a merge step involves: its partly rewritten inputs and its output.</summary>
    public const int FilesPerStep = 9;

    private long _stepBytes = -1;

    public LayerStack(ImmutableArray<ILayer> layers)
    {
        All = layers;
        foreach (var layer in layers)
        {
            if (layer is SortedRun run)
            {
                FileBytes += run.FileBytes;
                UsedBytes += run.UsedBytes;
                CursorBytes += run.CursorBytes;
            }
            else if (layer is RangeTombstone rangeTombstone)
            {
                HasRangeTombstones = true;
                MaxCountedKeys += rangeTombstone.MaxCountedKeys;
            }
            else
            {
                MemoryBytes += layer.Bytes.Keys;
                HasMemtables = true;
            }
        }
    }

    public static LayerStack Empty { get; } = new([]);

    public ImmutableArray<ILayer> All { get; }

    public ImmutableArray<SSTable> Files => field.IsDefault ? field = [.. All.OfType<SortedRun>().SelectMany(run => run.Files)] : field;

    /// <summary>A cache for point lookups. Use it only on an index's own stack, and not on a temporary one.</summary>
    public RowCache RowCache => field ??= new(this);

    /// <inheritdoc cref="RowCache"/>
    /// <summary>A cache of ranges without live keys. Use it only on an index's own stack, and not on a temporary one.</summary>
    public EmptyRangeCache KnownEmptyRanges => field ??= new();

    public bool IsEmpty => All.IsEmpty;

    public bool HasRangeTombstones { get; }

    /// <inheritdoc cref="RangeTombstone.MaxCountedKeys"/>
    /// <summary>
    /// The maximum number of keys that <see cref="CountBelow"/> must look up individually. It is zero unless a range tombstone deletes the
    /// keys of a lease.
    /// </summary>
    public long MaxCountedKeys { get; }

    /// <summary>Whether any memtables are waiting to be flushed.</summary>
    public bool HasMemtables { get; }

    /// <summary>The number of keys that the layers create, minus the number that they delete.</summary>
    public int NetKeys => All.Sum(layer => layer.NetKeys);

    /// <summary>The memory of the memtables that are waiting to be flushed.</summary>
    public long MemoryBytes { get; }

    public long FileBytes { get; }

    /// <inheritdoc cref="SortedRun.UsedBytes"/>
    public long UsedBytes { get; }

    /// <summary>An approximate upper bound for the memory of a scan over all runs.</summary>
    public long CursorBytes { get; }

    /// <summary>The disk space that a merge step needs. It does not grow with the index, because the file size is limited.</summary>
    public long StepBytes
    {
        get
        {
            if (_stepBytes < 0) _stepBytes = Files.Select(file => file.Metadata.SizeBytes).OrderDescending().Take(FilesPerStep).Sum();
            return _stepBytes;
        }
    }

    /// <summary>A corrupt file that must be replaced, or null.</summary>
    public ValueFile? CorruptFile
    {
        get
        {
            foreach (var file in Files)
                if (file.File.IsCorrupt || file.File.IsBeyondRepair)
                    return file.File;
            return null;
        }
    }

    public LayerStack WithNewest(ILayer layer) => new([layer, .. All]);

    /// <summary>Returns the layers from a position on.</summary>
    public LayerStack From(int at) => new(All[at..]);

    /// <summary>
    /// Returns the position of a sequence of adjacent layers, or -1. Finding the first layer is not enough, because installing an
    /// incremental snapshot can keep that layer and replace the others.
    /// </summary>
    public int IndexOf(ImmutableArray<ILayer> adjacent)
    {
        var at = All.IndexOf(adjacent[0]);
        return at >= 0 && All.AsSpan()[at..].StartsWith(adjacent.AsSpan()) ? at : -1;
    }

    /// <summary>
    /// Replaces adjacent layers with others that have the same content. Nothing changes if the inputs are no longer in this stack.
    /// </summary>
    public LayerStack Replace(ImmutableArray<ILayer> inputs, ImmutableArray<ILayer> outputs)
    {
        var at = IndexOf(inputs);
        if (at < 0) return this;
        var before = inputs.Sum(layer => layer.NetKeys);
        var after = outputs.Sum(layer => layer.NetKeys);
        Invariant.Check(before == after, $"a merge has changed the net number of keys from {before} to {after}");

        // The output run of an unfinished merge records how many layers below it remain to be merged (PendingInputs). If some of those are
        // replaced here, cancel that merge by clearing the number. Its output so far is a valid run on its own.
        var newer = All[..at].Select((layer, i) =>
            layer is SortedRun { PendingInputs: > 0 } run && i + run.PendingInputs >= at ? new SortedRun(run.Slices, run.Bytes) : layer);
        return new([.. newer, .. outputs, .. All[(at + inputs.Length)..]]);
    }

    /// <summary>
    /// Keeps the files from being deleted until the result is disposed. A reader that does not pin them can find them deleted, and must
    /// then retry with a newer view.
    /// </summary>
    public IDisposable? Pin() => Files.IsEmpty ? null : new Pinned(Files);

    /// <summary>Verifies all files, and returns the path of a corrupt one, or null.</summary>
    public string? FindCorruptFile() =>
        Files.Where(file => file.Verify().Contains(null)).Select(file => file.Store.Files.GetPath(file.File.Number)).FirstOrDefault();

    public KeyVersion? FindLive(ReadOnlySpan<byte> key)
    {
        for (var at = 0; at < All.Length; at++)
        {
            if (All[at] is RangeTombstone || ((IVersionLayer)All[at]).FindHead(key) is not { } head) continue;
            return IsLive(head, at) ? head : null;
        }

        return null;
    }

    /// <summary>
    /// Whether a key exists, given its newest version and the position of that version's layer. A range tombstone above that layer may have
    /// deleted it.
    /// </summary>
    public bool IsLive(KeyVersion head, int layer) => head.IsLive && FindRangeTombstone(head, layer, IVersionLayer.Newest) is null;

    /// <inheritdoc cref="IVersionLayer.Find"/>
    public KeyVersion? Find(ReadOnlySpan<byte> key, long revision)
    {
        for (var at = 0; at < All.Length; at++)
        {
            if (All[at] is RangeTombstone || ((IVersionLayer)All[at]).Find(key, revision) is not { } version) continue;
            var rangeTombstone = version.IsLive ? FindRangeTombstone(version, at, revision) : null;
            return rangeTombstone is null ? version : RangeTombstone.ToTombstone(version, rangeTombstone.LastRevision);
        }

        return null;
    }

    /// <summary>Lists a key's versions of exactly one revision, newest first.</summary>
    public IEnumerable<KeyVersion> FindAll(byte[] key, long revision) => Enumerable.Range(0, All.Length)
        .Where(at => All[at].LastRevision >= revision)
        .SelectMany(at => FindAllIn(at, key, revision));

    /// <summary>Returns the number of live keys below a key. It visits at most <see cref="MaxCountedKeys"/> keys.</summary>
    public int CountBelow(ReadOnlySpan<byte> key)
    {
        var count = 0;
        for (var at = 0; at < All.Length; at++)
        {
            if (All[at] is not RangeTombstone rangeTombstone)
            {
                count += ((IVersionLayer)All[at]).CountBelow(key);
                continue;
            }

            count -= rangeTombstone.CountSpansBelow(key, out var spanStart);
            if (spanStart is null) continue;

            // The key lies inside a span (one key range) of the range tombstone, so the span's deleted keys below it must not count. If the
            // span deletes all its keys (Lease is zero), count the older layers only up to the span's start. If it deletes only the keys of
            // a lease, list those keys and subtract them.
            if (rangeTombstone.Lease == 0) key = spanStart;
            else count -= From(at + 1).ListLive(new(spanStart, key.ToArray()), rangeTombstone.Lease).Count();
        }

        return count;
    }

    /// <inheritdoc cref="IVersionLayer.Versions"/>
    public IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from = default, long revision = IVersionLayer.Newest) =>
        SortedMerge.Read(Enumerable.Range(0, All.Length).Select(at => VersionsOf(at, from, revision)), SortedMerge.ByKey);

    /// <summary>Like <see cref="Versions"/>, for the layer at one position.</summary>
    public IEnumerable<KeyVersion> VersionsOf(int at, ReadOnlyMemory<byte> from = default, long revision = IVersionLayer.Newest)
    {
        if (All[at] is not RangeTombstone rangeTombstone) return ((IVersionLayer)All[at]).Versions(from, revision);
        var first = rangeTombstone.LastRevision > revision ? KeyRange.After(from.Span) : from.ToArray();
        return rangeTombstone.Tombstones(From(at + 1), new(first, null));
    }

    /// <summary>Like <see cref="Versions"/>, but it leaves out the layers that end before a revision.</summary>
    public IEnumerable<KeyVersion> VersionsSince(long revision) => SortedMerge.Read(
        Enumerable.Range(0, All.Length).Where(at => All[at].LastRevision >= revision).Select(at => VersionsOf(at)), SortedMerge.ByKey);

    /// <inheritdoc cref="IVersionLayer.Changes"/>
    public IEnumerable<KeyChange> Changes(long fromRevision, KeyRange keys) => SortedMerge.Read(
        Enumerable.Range(0, All.Length).Where(at => All[at].LastRevision >= fromRevision).Select(at => ChangesOf(at, fromRevision, keys)),
        static (left, right) => left.CompareTo(right));

    /// <inheritdoc cref="ILayer.MeasureHistory"/>
    public StoredBytes MeasureHistory(long afterRevision) =>
        All.Aggregate(default(StoredBytes), (sum, layer) => sum + layer.MeasureHistory(afterRevision));

    /// <summary>Lists the newest versions of the live keys in a range: those of one lease, or all if the lease is zero.</summary>
    public IEnumerable<KeyVersion> ListLive(KeyRange keys, long lease) =>
        lease == 0 ? this.ScanNewest(keys) : this.ScanLease(keys, lease).Select(found => found.Newest!);

    /// <summary>Returns the range tombstone that has deleted a live version at or before a revision, or null.</summary>
    /// <param name="version">The key's newest version up to that revision.</param>
    /// <param name="layer">The position of its run.</param>
    /// <param name="revision">The revision.</param>
    private RangeTombstone? FindRangeTombstone(KeyVersion version, int layer, long revision)
    {
        for (var at = layer - 1; at >= 0 && HasRangeTombstones; at--)
            if (All[at] is RangeTombstone rangeTombstone && rangeTombstone.LastRevision <= revision && rangeTombstone.Deletes(version))
                return rangeTombstone;
        return null;
    }

    private IEnumerable<KeyVersion> FindAllIn(int at, byte[] key, long revision)
    {
        if (All[at] is RangeTombstone rangeTombstone)
        {
            var deleted = rangeTombstone.LastRevision == revision ? From(at + 1).FindLive(key) : null;
            return deleted is not null && rangeTombstone.Deletes(deleted) ? [RangeTombstone.ToTombstone(deleted, revision)] : [];
        }

        var run = (IVersionLayer)All[at];
        if (run.Find(key, revision)?.ModRevision != revision) return [];
        return run.Versions(key, revision).TakeWhile(version => version.ModRevision == revision && version.HasKey(key));
    }

    /// <summary>
    /// Lists the changes of one layer. Those of a range tombstone have no <see cref="KeyChange.History"/>, because the tombstone stores
    /// only totals.
    /// </summary>
    private IEnumerable<KeyChange> ChangesOf(int at, long fromRevision, KeyRange keys) => All[at] is RangeTombstone rangeTombstone
        ? rangeTombstone.Tombstones(From(at + 1), keys)
            .Select(tombstone => new KeyChange(tombstone.ModRevision, tombstone.Key, -1, default))
        : ((IVersionLayer)All[at]).Changes(fromRevision, keys);

    private sealed class Pinned : IDisposable
    {
        private ImmutableArray<SSTable> _files;

        public Pinned(ImmutableArray<SSTable> files)
        {
            _files = files;
            foreach (var file in files) file.File.AddReaders(1);
        }

        public void Dispose()
        {
            foreach (var file in ImmutableInterlocked.InterlockedExchange(ref _files, [])) file.File.AddReaders(-1);
        }
    }
}
