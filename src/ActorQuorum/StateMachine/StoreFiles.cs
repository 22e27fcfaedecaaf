using ActorQuorum.Durability.Snapshots;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Snapshots;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Connects the <see cref="KeyValueStore"/> to its storage: it captures the state for snapshots, seals the memtable for flushing to an
/// SSTable, queues large values for value files, and installs the results of background merges (LSM compactions).
/// </summary>
internal sealed class StoreFiles(StoreState state, CurrentCommand current, Compactions compactions)
{
    /// <summary>
    /// An index smaller than <c>storage.index-memory</c> divided by this number stays in memory, and is written into each snapshot.
    /// </summary>
    public const int SmallIndexDivisor = 4;

    /// <summary>The results of background flushes and merges that are waiting to be installed in the index.</summary>
    public IndexEditQueue IndexChanges { get; } = new();

    /// <summary>The size of the memtable as a fraction of its limit, or zero if this store cannot use SSTables.</summary>
    /// <remarks>
    /// The size is the larger of two figures: the memtable's memory, and half of the size that it would have in an SSTable. The second
    /// matters with long keys, because the versions of a key share its bytes in memory but not in a file.
    /// </remarks>
    public double MemtableFullness => state.Values is not { } values
        ? 0
        : (double)Math.Max(Index.TreeBytes.Keys, Index.History.WrittenBytes / 2) / values.Options.IndexMemoryBytes;

    /// <summary>Whether the next snapshot should refer to SSTables instead of containing the keys.</summary>
    public bool WantsIndexFiles => Index.HasFiles || MemtableFullness * SmallIndexDivisor >= 1;

    private KeyIndex Index => state.Index;

    /// <summary>Captures the current state with all its keys, without copying it. Commands can still be applied in the meantime.</summary>
    public IStateCapture Capture() => Capture(header => new KeyCapture(header, state.View.Keys.Versions()));

    /// <summary>
    /// Captures the state for a snapshot that stays on this node, and that can therefore list local SSTables instead of containing the
    /// keys. If the index has SSTables, call <see cref="SealIndex"/> first.
    /// </summary>
    public IStateCapture CaptureOwn() => Index.HasFiles
        ? Capture(header => new ManifestCapture(header, state.View.Index, state.AgreedIndex, state.Values, IndexChanges))
        : Capture();

    /// <summary>
    /// Captures the state, with the keys supplied by <paramref name="beginKeys"/>, which receives the snapshot header of the current state.
    /// </summary>
    public KeyValueCapture Capture(Func<StateHeader, IStateCapture> beginKeys) =>
        new(state.View, state.Writes.Capture(), beginKeys, compactions.SuspendFreeing());

    /// <summary>Freezes the memtable, so that the next snapshot flushes it to an SSTable. No command may be editing the index.</summary>
    public void SealIndex()
    {
        IndexChanges.ApplyTo(Index);
        Index.Seal();
        OnLayersChanged();
    }

    public void ApplyIndexChanges()
    {
        if (IndexChanges.IsEmpty || !current.IsIndexIdle) return;
        IndexChanges.ApplyTo(Index);
        OnLayersChanged();
    }

    /// <summary>
    /// Queues the new large values (<see cref="KeyIndex.Unwritten"/>) for writing to value files. A value is queued only once readers can
    /// see it, because garbage collection frees any written value that the published state does not reference.
    /// </summary>
    public void OnPublished()
    {
        IndexChanges.OnPublished();
        if (Index.Unwritten.Count == 0 || current.HasChangedKeys) return;
        state.Values!.WriteBuffer.Add(Index.Unwritten);
        Index.Unwritten.Clear();
    }

    /// <summary>Points the watches and the readers' view at the index's new LSM layers.</summary>
    private void OnLayersChanged()
    {
        state.UpdateWatchSource();
        state.MarkChanged();
        state.PinView();
    }
}
