using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;
using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.StateMachine;

/// <summary>Writes the sealed trees of an index to index files, and then the list of all its files. Its own tree is empty.</summary>
/// <remarks>
/// Later states can only refer to the value files in that list, and to those that were not complete at the capture. So the others are
/// garbage once the snapshot is in place.
/// </remarks>
internal sealed class FileListCapture(StateHead head, KeyIndexRoot index, long agreedIndex, ValueStore? store, IndexChanges changes)
    : IStateCapture
{
    private readonly List<IDisposable?> _pins = [index.Older.Pin()];
    private readonly long _holdCount = store?.Files.HoldCount ?? 0;
    private readonly List<ValueFile> _complete = [.. store?.Files.All.Where(file => file.State == ValueFileState.Sealed) ?? []];
    private RunSet _runs = index.Older;
    private MergeStep? _step;
    private bool _rewritesAll;

    public bool AllowsReferences => true;

    public long IndexBytes { get; private set; }

    public bool WriteNext(ISnapshotSink sink, long budgetBytes)
    {
        var unlisted = _runs.All.LastOrDefault(layer => layer is MemoryRun || (layer is Removal && head.Level < FeatureLevel.BoundedSteps));
        if (unlisted is not null)
        {
            WriteToFiles(unlisted, budgetBytes);
            return true;
        }

        var keysByLease = index.Leases.All.Where(lease => lease.KeyCount > 0).ToDictionary(lease => lease.Id, lease => lease.KeyCount);
        var list = new FileList(head with { HasFileList = true }, _runs, index.Sizes, index.MeasuredAt, keysByLease)
        {
            AgreedIndex = agreedIndex,
        };
        list.WriteTo((ReferenceWriter)sink);
        return false;
    }

    public void OnPlaced(SnapshotReferences references)
    {
        // A received snapshot may have taken over some of the files.
        if (store?.Files.HoldCount != _holdCount) return;

        // If a merge has ended in the meantime, the state keeps its old files, and they can refer to more value files.
        if (_rewritesAll) return;

        foreach (var file in _complete.Where(file => !references.Files.Contains(file.Number))) file.State = ValueFileState.Retired;
    }

    public void Dispose()
    {
        _step?.Dispose();
        foreach (var pin in _pins) pin?.Dispose();
    }

    private void WriteToFiles(ILayer layer, long budgetBytes)
    {
        _step ??= new(store!, _runs, Choose(layer), index.Horizon);
        IndexBytes += _step.Advance(Math.Min(budgetBytes, store!.Options.StepBytes));
        if (_step.Outputs is not { } outputs) return;
        _pins.Add(new RunSet(outputs).Pin());
        _runs = _runs.Replace(_step.Inputs, outputs);
        changes.Add(_step);
        _step = null;
    }

    /// <summary>If the tombstones of the trees find no room, what remains of the whole index may be smaller than they are.</summary>
    private MergeChoice Choose(ILayer layer)
    {
        var lacksRoom = index.UnwrittenBytes > store!.Files.GetFreeBytes() - store.Options.ReserveBytes;
        var isSmaller = KeySizes.ToWrittenBytes(index.Sizes.TotalBytes, index.Live) < index.UnwrittenBytes;
        _rewritesAll |= lacksRoom && isSmaller && _runs.Damaged is null;
        return _rewritesAll ? new(0, _runs.All.Length) : new(_runs.All.IndexOf(layer), Count: 1);
    }
}
