using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Captures;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;

namespace ActorQuorum.StateMachine;

/// <summary>Hands the state to the code that writes snapshots, index files and value files, and takes over the results of merges.</summary>
internal sealed class StoreFiles(StoreState state, CurrentCommand current, Compactions compactions)
{
    /// <summary>An index below this part of <c>storage.index-memory</c> stays in memory, and its snapshots contain it.</summary>
    public const int SmallIndexDivisor = 4;

    public IndexChanges IndexChanges { get; } = new();

    /// <summary>The memory of the recent changes, relative to its limit. Zero if they cannot move to files.</summary>
    /// <remarks>The versions of a long key share it in memory, but not in a file. So their size there counts too.</remarks>
    public double IndexFullness => state.Values is not { } values || state.Level < FeatureLevel.IndexFiles
        ? 0
        : (double)Math.Max(Index.TreeBytes.Keys, Index.History.WrittenBytes / 2) / values.Options.IndexMemoryBytes;

    /// <summary>Whether the next snapshot is a list of files.</summary>
    public bool WantsIndexFiles => Index.HasFiles || IndexFullness * SmallIndexDivisor >= 1;

    private KeyIndex Index => state.Index;

    /// <summary>Captures the current state for a snapshot without copying it. Commands can still be applied in the meantime.</summary>
    public IStateCapture Capture() => Capture(head => new KeyCapture(head, state.View.Keys.Versions()));

    /// <summary>Captures the state for the node's own snapshot. If the index has files, call <see cref="SealIndex"/> first.</summary>
    public IStateCapture CaptureOwn() => Index.HasFiles
        ? Capture(head => new FileListCapture(head, state.View.Index, state.AgreedIndex, state.Values, IndexChanges))
        : Capture();

    /// <summary>Captures the state with other keys. The function gets the head of the current state.</summary>
    public KeyValueCapture Capture(Func<StateHead, IStateCapture> beginKeys) =>
        new(state.View, state.Writes.Capture(), beginKeys, compactions.Postpone());

    /// <summary>Sets the recent changes aside for the next snapshot, which writes them to a file. The index must be at rest.</summary>
    public void SealIndex()
    {
        IndexChanges.ApplyTo(Index);
        Index.Seal();
        OnRunsChanged();
    }

    public void ApplyIndexChanges()
    {
        if (IndexChanges.IsEmpty || !current.IsIndexAtRest) return;
        IndexChanges.ApplyTo(Index);
        OnRunsChanged();
    }

    /// <summary>Space is reclaimed by what the published state reaches. So a value goes to a file only when it is in that state.</summary>
    public void OnPublished()
    {
        IndexChanges.OnPublished();
        if (Index.Unwritten.Count == 0 || current.HasChangedKeys) return;
        state.Values!.New.Add(Index.Unwritten);
        Index.Unwritten.Clear();
    }

    private void OnRunsChanged()
    {
        state.ShowWatches();
        state.MarkChanged();
        state.KeepView();
    }
}
