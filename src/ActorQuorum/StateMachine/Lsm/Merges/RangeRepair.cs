using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.Merges;

/// <summary>
/// Repairs a corrupt SSTable with data from another member. Members merge independently and have different files, so the repair works on a
/// key range instead of copying a file.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>The constructor finds the range of keys in the corrupt blocks (<see cref="Keys"/>).</item>
/// <item>The owner fetches all versions in that range from another member, and passes them to <see cref="Add(KeyVersion)"/>.</item>
/// <item><see cref="Complete"/> cuts the range out of every layer, rewrites the intact rest of the corrupt files, and adds the received
/// versions as a new run.</item>
/// </list>
/// All methods run on the disk thread. The new files are protected from deletion until this object is disposed.
/// </remarks>
internal sealed class RangeRepair : IDisposable
{
    private readonly ValueStore _store;
    private readonly KeyIndexRoot _index;
    private readonly IDisposable? _pin;
    private readonly HashSet<SSTable> _corruptFiles = [];
    private readonly ValueCopier _values;
    private readonly SortedRunWriter _received;
    private readonly List<SortedRunWriter> _writers;

    /// <summary>Reads the corrupt files to find the range of lost keys.</summary>
    /// <param name="store">The files.</param>
    /// <param name="index">An index with a corrupt file, and no memtables waiting to be flushed.</param>
    /// <param name="attempt">
    /// The number of the attempt, which selects the corrupt file to start with. Rotating through the files ensures that one file which no
    /// member can repair does not block the others.
    /// </param>
    public RangeRepair(ValueStore store, KeyIndexRoot index, int attempt)
    {
        Invariant.Check(!index.Older.HasMemtables, "a repair began while a tree waits to be written");
        _store = store;
        _index = index;
        _pin = index.Older.Pin();
        _values = new(store, store.RequireFreeSpace);
        _received = new(store, index.Watermark, LayerStack.Empty);
        _writers = [_received];
        Keys = FindCorruptKeys(attempt);
        Next = new(Keys?.From ?? []);
    }

    /// <summary>
    /// The keys that another member must supply. Null if all key versions are intact, and only data derived from them is corrupt, so that
    /// rewriting the file locally repairs it.
    /// </summary>
    public KeyRange? Keys { get; }

    /// <summary>The last revision to repair. Later versions are in the memtable, which is not affected.</summary>
    public long Revision => _index.LayersRevision;

    /// <summary>
    /// The highest compaction revisions (for ordinary keys and for journal keys) that the other member may have. If it has compacted
    /// further, it lacks versions that this index needs.
    /// </summary>
    public CompactionWatermark MaxWatermark => new(Math.Min(_index.Oldest, Revision), Math.Min(_index.Watermark.Highest, Revision));

    /// <summary>The position from which to request more versions. Everything before it has arrived.</summary>
    public CutPoint Next { get; private set; }

    public long ReceivedBytes { get; private set; }

    public ImmutableArray<ILayer> Inputs => _index.Older.All;

    /// <summary>Adds the next version received from the other member.</summary>
    /// <exception cref="Platform.Files.DiskFullException">The disk is full.</exception>
    public void Add(KeyVersion version)
    {
        ReceivedBytes += version.Key.Length + version.ValueLength;
        var isKeyComplete = version.ModRevision <= _index.Watermark.For(version.Key);
        Next = isKeyComplete ? new(KeyRange.After(version.Key)) : new(version.Key, version.ModRevision - 1);
        if (version.ValueLength > _store.Options.InlineBytes) version.MoveTo(_store, _values.Add(version.Value.Span).Location);
        Add(_received, version);
    }

    /// <summary>
    /// Returns the layers that replace the <see cref="Inputs"/>, or null if the repaired index would have a different number of keys.
    /// </summary>
    /// <exception cref="IOException">The disk is full, or another block is corrupt too.</exception>
    public ImmutableArray<ILayer>? Complete()
    {
        var repaired = LayerStack.Empty;
        foreach (var layer in Inputs.Reverse()) repaired = repaired.WithNewest(Repair(layer, repaired));

        // An index that has had SSTables must keep at least one, so write an empty file if no other remains.
        _received.Complete(requiresFile: repaired.Files.IsEmpty);
        _values.Complete();
        if (_received.Files.Count > 0) repaired = repaired.WithNewest(new SortedRun(_received.Files));
        return repaired.NetKeys == _index.Older.NetKeys ? repaired.All : null;
    }

    /// <summary>Deletes the new files, and disposes this object.</summary>
    public void Abandon()
    {
        foreach (var writer in _writers) writer.Abandon();
        _values.Abandon();
        Dispose();
    }

    public void Dispose()
    {
        foreach (var writer in _writers) writer.Dispose();
        _values.Release();
        _pin?.Dispose();
    }

    private static void Add(SortedRunWriter writer, KeyVersion version)
    {
        if (writer.MustEndBefore(version)) writer.EndFileAtOnce(version);
        writer.Add(version);
    }

    /// <summary>
    /// Returns the range of lost keys in one file. Several parts of the file can be in use, and all of them are considered.
    /// </summary>
    private static KeyRange? FindLostKeys(IGrouping<SSTable, SSTableSlice> slices)
    {
        if (slices.Key.FindCorruptKeys() is not { } corrupt) return null;
        var lost = slices.Select(slice => corrupt.Intersect(slice.Range)).Where(keys => !keys.IsEmpty).ToList();
        return lost.Count == 0 ? null : lost.Aggregate((left, right) => left.Union(right));
    }

    /// <summary>
    /// Selects one corrupt file, and all others whose lost ranges touch its range, and returns the combined range. Later repairs handle the
    /// remaining files.
    /// </summary>
    private KeyRange? FindCorruptKeys(int attempt)
    {
        var files = Inputs.OfType<SortedRun>().SelectMany(run => run.Slices).Where(slice => slice.File.File.IsCorrupt)
            .GroupBy(slice => slice.File).Select(slices => (File: slices.Key, Keys: FindLostKeys(slices))).ToList();
        var first = attempt % Math.Max(1, files.Count);
        var found = files.Skip(first).Concat(files.Take(first));
        KeyRange? all = null;

        // Repeat until no file is added, because each added file can widen the range.
        for (var count = -1; count != _corruptFiles.Count;)
        {
            count = _corruptFiles.Count;
            foreach (var (file, keys) in found)
            {
                if (keys is { } lost)
                {
                    if (all is { } earlier && !Touch(earlier, lost) && !SharesTombstoneSpan(earlier, file, lost)) continue;
                    all = all?.Union(lost) ?? lost;
                }

                _corruptFiles.Add(file);
            }
        }

        return all;

        static bool Touch(KeyRange left, KeyRange right) => Widen(left).Overlaps(Widen(right));

        static KeyRange Widen(KeyRange keys) => keys.To is null ? keys : keys with { To = KeyRange.After(keys.To) };
    }

    /// <summary>
    /// Whether one span (key range) of a range tombstone above <paramref name="file"/> overlaps both corrupt ranges, which must then be
    /// repaired together. Repairing only one range would split the span, and recounting the span's remaining keys would fail on the other
    /// corrupt range.
    /// </summary>
    private bool SharesTombstoneSpan(KeyRange cut, SSTable file, KeyRange lost) => Inputs
        .TakeWhile(layer => layer is not SortedRun run || !run.Files.Contains(file))
        .OfType<RangeTombstone>().SelectMany(rangeTombstone => rangeTombstone.Spans)
        .Any(span => span.Keys.Overlaps(cut) && span.Keys.Overlaps(lost));

    private ILayer Repair(ILayer layer, LayerStack below)
    {
        if (layer is RangeTombstone rangeTombstone)
            return Keys is null ? rangeTombstone : rangeTombstone.Without(Keys.Value, below, _index.Sizes);
        var run = Keys is null ? (SortedRun)layer : ((SortedRun)layer).Without(Keys.Value);
        return run.With([.. run.Slices.SelectMany(slice => _corruptFiles.Contains(slice.File) ? Rewrite(slice, below) : [slice])]);
    }

    private ImmutableArray<SSTableSlice> Rewrite(SSTableSlice slice, LayerStack below)
    {
        var writer = new SortedRunWriter(_store, _index.Watermark, below) { LocateValue = version => ValueMover.Locate(_store, version) };
        _writers.Add(writer);
        foreach (var version in slice.Versions(default, IVersionLayer.Newest)) Add(writer, version);
        writer.EndFileAtOnce(next: null);
        return new SortedRun(writer.Files).Slices;
    }
}
