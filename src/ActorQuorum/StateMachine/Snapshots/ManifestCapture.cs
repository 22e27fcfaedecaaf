using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// Writes the keys of a node's local snapshot when the index is an LSM tree: it flushes the frozen memtables to SSTables, oldest first, and
/// then writes the <see cref="SSTableManifest"/>. The active memtable must be empty.
/// </summary>
/// <remarks>
/// Later states can refer only to the value files in that manifest, and to those that were still being written at the capture. All other
/// value files are therefore garbage once the snapshot is in place.
/// </remarks>
internal sealed class ManifestCapture(StateHeader header, KeyIndexRoot index, long agreedIndex, ValueStore? store, IndexEditQueue changes)
    : IStateCapture
{
    private readonly List<IDisposable?> _pins = [index.Older.Pin()];

    /// <summary>
    /// The value of <see cref="ValueFiles.HoldCount"/> at the capture. It changes when a snapshot that is being received starts to reuse a
    /// file.
    /// </summary>
    private readonly long _holdCount = store?.Files.HoldCount ?? 0;
    private readonly List<ValueFile> _sealedValueFiles = [.. store?.Files.All.Where(file => file.State == ValueFileState.Sealed) ?? []];
    private LayerStack _layers = index.Older;
    private MergeStep? _step;
    private bool? _rewritesAll;

    public bool AllowsReferences => true;

    public long IndexBytes { get; private set; }

    public bool WriteNext(ISnapshotSink sink, long budgetBytes)
    {
        _rewritesAll ??= MustRewriteAll();
        if ((_step ??= BeginStep()) is { } step)
        {
            Advance(step, budgetBytes);
            return true;
        }

        CreateManifest(_layers).WriteTo((ReferenceWriter)sink);
        return false;
    }

    public void OnCommitted(SnapshotReferences references)
    {
        // The code below retires the value files that the manifest does not list, so that they are deleted. Skip it if a snapshot received
        // from the leader has started to reuse existing files.
        if (store?.Files.HoldCount != _holdCount) return;

        // Also skip it after a full rewrite. If a background merge has completed in the meantime, the live index does not adopt the
        // rewritten SSTables, and its own may refer to value files that the manifest lacks.
        if (_rewritesAll == true) return;

        foreach (var file in _sealedValueFiles.Where(file => !references.Files.Contains(file.Number))) file.State = ValueFileState.Retired;
    }

    public void Dispose()
    {
        _step?.Dispose();
        foreach (var pin in _pins) pin?.Dispose();
    }

    /// <summary>
    /// Whether to merge all layers into new SSTables instead of flushing only the memtables. That is the case if the flush and the manifest
    /// do not fit on the disk, and a full rewrite, which drops the compacted versions, would be smaller than they are.
    /// </summary>
    private bool MustRewriteAll()
    {
        if (store is null || _layers.CorruptFile is not null) return false;
        var neededBytes = index.UnwrittenBytes + MeasureManifestSoFar();
        var lacksSpace = neededBytes > store.Files.GetFreeBytes() - store.Options.ReserveBytes;
        return lacksSpace && KeySizes.ToWrittenBytes(index.Sizes.TotalBytes, index.Live) < neededBytes;
    }

    /// <summary>Begins the next flush. Returns null once every layer can be listed in the manifest.</summary>
    private MergeStep? BeginStep()
    {
        // The disk reserve is space that normal writes must leave free. A negative KeptFreeBytes lets the rewrite use part of it: as much
        // as writing the manifest may use.
        if (_rewritesAll == true && _layers == index.Older)
        {
            var keptBytes = store!.Options.ManifestReserveBytes - store.Options.IndexReserveBytes;
            return new(store, _layers, new(0, _layers.All.Length), index.Watermark) { KeptFreeBytes = keptBytes };
        }

        var oldest = _layers.All.LastOrDefault(layer => layer is Memtable);
        if (oldest is null) return null;

        // Leave space for the manifest, because the new files are useless without it.
        var manifestBytes = Math.Max(0, MeasureManifestSoFar() + store!.Options.ManifestReserveBytes - store.Options.IndexReserveBytes);
        return new(store, _layers, new(_layers.All.IndexOf(oldest), Count: 1), index.Watermark) { KeptFreeBytes = manifestBytes };
    }

    private void Advance(MergeStep step, long budgetBytes)
    {
        IndexBytes += step.Advance(Math.Min(budgetBytes, store!.Options.StepBytes));
        if (step.Outputs is not { } outputs) return;
        _pins.Add(new LayerStack(outputs).Pin());
        _layers = _layers.Replace(step.Inputs, outputs);
        changes.Add(step);
        _step = null;
    }

    private SSTableManifest CreateManifest(LayerStack layers)
    {
        var keysByLease = index.Leases.All.Where(lease => lease.KeyCount > 0).ToDictionary(lease => lease.Id, lease => lease.KeyCount);
        return new(header with { HasManifest = true }, layers, index.Sizes, index.MeasuredAt, keysByLease) { AgreedIndex = agreedIndex };
    }

    private long MeasureManifestSoFar()
    {
        var layers = new LayerStack(_layers.All.RemoveAll(layer => layer is Memtable));
        if (layers.Files.IsEmpty) return 0;
        var writer = new ReferenceWriter(new CountingSink());
        CreateManifest(layers).WriteTo(writer);
        return writer.WrittenBytes;
    }
}
