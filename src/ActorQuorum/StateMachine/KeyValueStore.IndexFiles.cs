using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;

namespace ActorQuorum.StateMachine;

/// <content>Decides when keys move to index files, and lets merges drop what is compacted.</content>
internal sealed partial class KeyValueStore
{
    /// <summary>An index below this part of <c>storage.index-memory</c> stays in memory, and its snapshots contain it.</summary>
    public const int SmallIndexDivisor = 4;

    /// <inheritdoc cref="FileList.AgreedIndex"/>
    private long _agreedIndex;

    public IndexChanges IndexChanges { get; } = new();

    /// <summary>The memory of the recent changes, relative to its limit. Zero if they cannot move to files.</summary>
    /// <remarks>The versions of a long key share it in memory, but not in a file. So their size there counts too.</remarks>
    public double IndexFullness => Values is null || _level < FeatureLevel.IndexFiles
        ? 0
        : (double)Math.Max(_index.TreeBytes.Keys, _index.History.WrittenBytes / 2) / Values.Options.IndexMemoryBytes;

    /// <inheritdoc cref="KeyIndex.DeferredBytes"/>
    public long DeferredTreeBytes => _index.DeferredBytes;

    /// <summary>Whether the next snapshot is a list of files.</summary>
    public bool WantsIndexFiles => _index.HasFiles || IndexFullness * SmallIndexDivisor >= 1;

    /// <summary>Whether no command is editing the index. A blocked one has changed nothing.</summary>
    public bool IsIndexAtRest => _longWrite is null && _forked is null;

    /// <summary>Sets the recent changes aside for the next snapshot, which writes them to a file. The index must be at rest.</summary>
    public void SealIndex()
    {
        IndexChanges.ApplyTo(_index);
        _index.Seal();
        OnRunsChanged();
    }

    private void ApplyIndexChanges()
    {
        if (IndexChanges.IsEmpty || !IsIndexAtRest) return;
        IndexChanges.ApplyTo(_index);
        OnRunsChanged();
    }

    private void OnRunsChanged()
    {
        ShowWatches();
        _view = CreateView();
    }

    private void ShowWatches() => Watches.ReplaceSource(_index.History, _compacted, _index.Older);

    /// <summary>Watches often lag by a few revisions. It keeps the versions that they still need, unless space is short.</summary>
    private void ReleaseCompacted()
    {
        var needed = IsNearQuota || Watches.Count == 0
            ? _revision
            : Math.Max(Watches.FindReadByAll(), EstimateOldestWithin(GetShareOfHistory(Watches.RetainedBytes)));
        if (!IsNearQuota) needed = Math.Min(needed, Watches.Holds.Oldest);
        _index.History.CompactTo(Math.Min(_compacted.Value, needed));
        _hasVersionsToDrop = _index.History.Oldest < _compacted.Value;
        _view = null;
    }

    private double GetShareOfHistory(long sizeBytes) => (double)sizeBytes / Math.Max(1, _index.Sizes.History.Sum);

    /// <summary>Returns the revision after which this share of the history lies. It assumes equal revisions, and reads no file.</summary>
    private long EstimateOldestWithin(double share)
    {
        var first = Math.Max(0, _index.MeasuredAt);
        if (share >= 1) return first;
        var revisions = _revision - first - Gaps.Since(first).All.Sum(gap => gap.After - 1 - Math.Max(first, gap.Before));
        return Gaps.Subtract(_revision, (long)(share * revisions));
    }
}
