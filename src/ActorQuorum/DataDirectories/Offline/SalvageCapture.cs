using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Snapshots;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Produces the snapshot of a store that <c>aq recover</c> has rescued from a corrupt index. It writes the readable keys of an
/// <see cref="IndexSalvage"/> to new SSTables, and then lists those files in the snapshot. The state is compacted at its own revision,
/// because a history without the lost keys would be wrong.
/// </summary>
/// <param name="header">The header of the corrupt state.</param>
/// <param name="salvage">The keys.</param>
/// <param name="store">Receives the new files. It must contain the old value files under their old numbers.</param>
internal sealed class SalvageCapture(StateHeader header, IndexSalvage salvage, ValueStore store) : IStateCapture
{
    private readonly SortedRunWriter _writer =
        new(store, new CompactionWatermark(header.Revision), LayerStack.Empty) { LocateValue = salvage.Locate };
    private readonly Dictionary<long, int> _keysByLease = [];
    private KeySizes _sizes = new() { MinDiskBytes = store.Options.InlineBytes + 1 };

    public bool AllowsReferences => true;

    /// <summary>Writes everything in one call, regardless of the budget, and returns false because nothing remains.</summary>
    public bool WriteNext(ISnapshotSink sink, long budgetBytes)
    {
        foreach (var version in salvage.ListKept()) Add(version);

        // A sorted run needs at least one file, even if no key was rescued.
        _writer.Complete(requiresFile: true);

        var run = new SortedRun(_writer.Files);

        // NetKeys is the number of live keys that were written.
        if (run.NetKeys != salvage.KeptKeys)
            throw new IOException("The corrupt part of the index has changed since it was examined. Check the disk, and try again.");
        var compacted = header
            with { HasManifest = true, Compacted = header.Revision, LiveKeyCount = run.NetKeys, Gaps = RevisionGaps.None };
        new SSTableManifest(compacted, new([run]), _sizes, MeasuredAt: header.Revision, _keysByLease).WriteTo((ReferenceWriter)sink);
        return false;
    }

    public void Dispose() => _writer.Dispose();

    private void Add(KeyVersion version)
    {
        // The new run is the only layer, so no version hides a live key in an older one.
        version.ShadowsLive = false;
        if (_writer.MustEndBefore(version)) _writer.EndFileAtOnce(version);
        _writer.Add(version);
        _sizes = _sizes.With(version, previous: null);
        if (version.Lease != 0) _keysByLease[version.Lease] = _keysByLease.GetValueOrDefault(version.Lease) + 1;
    }
}
