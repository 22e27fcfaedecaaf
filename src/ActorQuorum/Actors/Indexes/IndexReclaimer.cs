using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Values;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Mvcc;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Garbage collection for a store whose key index is on disk as an LSM tree: frees the space of versions that MVCC compaction has made
/// obsolete. It is part of <see cref="IndexMaintenance"/>.
/// </summary>
/// <remarks>
/// When there is enough garbage, or a purge or a repair of values requires it, the class runs a cycle:
/// <list type="number">
/// <item>It seals the open value file, and records the current revision.</item>
/// <item>It requests a snapshot, which flushes the memtables up to that revision to SSTables.</item>
/// <item>It starts a <see cref="Sweep"/> (a merge of all layers), which also moves live values out of mostly obsolete value files.</item>
/// <item>It requests another snapshot, after which the old files can be deleted.</item>
/// </list>
/// Cycles that free nothing back off exponentially.
/// </remarks>
internal sealed class IndexReclaimer(
    ActorHost host, ReplicaView replica, ValueStore values, DiskSpaceAccount? diskSpace, ILogger logger, MaintenanceDiskQueue disk,
    SnapshotTaker taker, IndexMerger merger, ValueReclaimer valueReclaimer)
{
    private static readonly TimeSpan s_minPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMinutes(1);

    /// <summary>The retry delay after a failed sweep. It is short, because other processes may free disk space at any time.</summary>
    private static readonly TimeSpan s_pauseAfterFailure = TimeSpan.FromSeconds(2);

    private readonly Throttle _checkThrottle = new(TimeSpan.FromMilliseconds(250));
    private ReclaimCycle? _cycle;

    /// <summary>
    /// How far MVCC compaction had progressed when the last successful sweep began. Only a later compaction creates new garbage.
    /// </summary>
    private long _sweptCompaction = CompactedRevision.None;

    /// <summary>
    /// How far MVCC compaction had progressed when the last cycle began. After a later compaction, the next cycle skips the backoff.
    /// </summary>
    private long _triedCompaction = CompactedRevision.None;

    /// <summary>The size of the index without its garbage, at the start of the current merge into the oldest run.</summary>
    private long? _liveBytesAtStart;
    private bool _isBusy;
    private TimeSpan _endedAt;
    private TimeSpan _pause;

    /// <summary>Returns whether <c>FilePurger</c> needs a sweep regardless of the amount of garbage.</summary>
    public Func<bool> IsSweepNeeded { get; set; } = static () => false;

    /// <summary>The revision up to which sweeps have removed the deleted events of Akka.Persistence journals from the index.</summary>
    public long SweptJournals { get; private set; }

    /// <summary>The published key index. Its <c>Older</c> property holds the layers below the active memtable.</summary>
    private KeyIndexRoot Index => replica.State.View.Index;

    private long LiveBytes => Index.Older.UsedBytes - IndexDiskUsage.Of(Index).GarbageBytes;

    /// <summary>
    /// Whether the merge into the oldest sorted run should be restarted, because more than half of the data has been deleted since it
    /// began. That merge does not see the newer deletes, so it would mostly copy dead keys. Each restart requires another halving, so
    /// restarts cannot go on forever.
    /// </summary>
    private bool IsMergeOutdated => _liveBytesAtStart is { } before && 2 * LiveBytes < before;

    public void Continue()
    {
        if (_isBusy || !_checkThrottle.Allows(host.Now)) return;
        _liveBytesAtStart = merger.IsMergingOldest ? _liveBytesAtStart ?? LiveBytes : null;
        if (_cycle?.Sweep is { } sweep)
        {
            if (sweep.HasSucceeded is not null) End(_cycle);
            else if (IsMergeOutdated) BeginIfWorthIt(Index);
        }
        else if (!Index.HasFiles || replica.IsIndexCorrupt)
        {
            _cycle = null;
        }
        else if (_cycle is null)
        {
            BeginIfWorthIt(Index);
        }
        else
        {
            Prepare(_cycle, Index);
        }
    }

    private void BeginIfWorthIt(KeyIndexRoot index)
    {
        if (host.Now < _endedAt + (index.Watermark.Progress > _triedCompaction ? s_minPause : _pause)) return;

        // A new sweep would start again at the first key, which helps only if the current merge is blocked or outdated.
        if (merger.IsMergingOldest && !merger.IsDiskFull && !IsMergeOutdated) return;
        var minGarbageBytes = Math.Max(values.Options.StepBytes, valueReclaimer.GetMinGarbageBytes(index.Older.UsedBytes));
        var hasGarbage = index.Watermark.Progress > _sweptCompaction && IndexDiskUsage.Of(index).GarbageBytes >= minGarbageBytes;
        var isNeeded = IsSweepNeeded();

        // A cycle needs one of four reasons: a purge, garbage in the index, garbage in the value files, or repaired values.
        if (!isNeeded && !hasGarbage && valueReclaimer.RequestedPass is null && FindRepairedFiles(index).Count == 0) return;
        _triedCompaction = index.Watermark.Progress;
        var cycle = new ReclaimCycle(
            _triedCompaction, valueReclaimer.RequestedPass) { IsNeeded = isNeeded, Journals = index.Watermark.Journals };
        _cycle = cycle;
        _isBusy = true;
        disk.Run(
            () =>
            {
                values.Writer.Seal();
                cycle.Candidates.AddRange(values.Files.All.Where(file => file.State == ValueFileState.Sealed));
                cycle.Revision = Index.Revision;
            },
            () => _isBusy = false);
    }

    /// <summary>
    /// Performs steps 2 and 3 of the cycle: requests a snapshot (with the message <c>ValuesMoved</c>) until the revision is flushed, and
    /// then starts the sweep.
    /// </summary>
    private void Prepare(ReclaimCycle cycle, KeyIndexRoot index)
    {
        if (!IsInFiles(index, cycle.Revision))
        {
            if (taker.InProgressIndex is null) host.Storage.Tell(new ValuesMoved());
            return;
        }

        var emptied = FindRepairedFiles(index);
        var freeBytes = (diskSpace?.FreeBytes ?? long.MaxValue) - (diskSpace?.MergeBytes ?? 0);
        emptied.UnionWith(cycle.Pass?.Choose(cycle.Candidates, index.Older, freeBytes) ?? []);
        if (!cycle.IsNeeded && emptied.Count == 0 && cycle.Compaction <= _sweptCompaction)
        {
            End(cycle);
            return;
        }

        cycle.BytesBefore = index.Older.FileBytes;
        cycle.Sweep = new(emptied);
        _liveBytesAtStart = null;
        merger.Begin(cycle.Sweep);
    }

    private void End(ReclaimCycle cycle)
    {
        var hasGained = cycle.Sweep is { HasSucceeded: true } sweep && (sweep.MovedBytes > 0 || cycle.Compaction > _sweptCompaction);
        var isComplete = cycle.Sweep is { HasSucceeded: true, HasAllLayers: true };
        if (isComplete) SweptJournals = cycle.Journals;
        _cycle = null;
        _endedAt = host.Now;

        // Pause briefly after a useful cycle or a failed sweep, and double the pause after a cycle that freed nothing.
        if (hasGained || (isComplete && cycle.IsNeeded)) _pause = s_minPause;
        else if (cycle.Sweep is { HasSucceeded: false }) _pause = s_pauseAfterFailure;
        else _pause = TimeSpan.Clamp(2 * _pause, s_minPause, s_maxPause);
        host.Storage.Tell(new ValuesMoved());
        if (!hasGained) return;
        _sweptCompaction = cycle.Compaction;
        logger.LogInformation(
            "{Node} has merged its index files from {Before} to {After} bytes, and copied {Moved} bytes of values.",
            replica.Name, cycle.BytesBefore, Index.Older.FileBytes, cycle.Sweep!.MovedBytes);
    }

    /// <summary>Returns whether all changes up to the revision have been flushed from the memtables.</summary>
    private static bool IsInFiles(KeyIndexRoot index, long revision) =>
        index.LayersRevision >= revision && index.Older.All.OfType<Memtable>().All(tree => tree.History.Start >= revision);

    /// <summary>
    /// Returns the value files that contain corrupt values which were repaired elsewhere, but to which the index still points.
    /// </summary>
    private HashSet<int> FindRepairedFiles(KeyIndexRoot index) =>
    [
        .. values.Files.Repaired.List().Select(ValueFiles.GetNumber).Distinct()
            .Where(number => index.Older.Files.Any(file => file.Metadata.ValueFiles.ContainsKey(number))),
    ];

    private sealed class ReclaimCycle(long compaction, ValueFileGcPass? pass)
    {
        /// <summary>The revision that must be flushed to SSTables before the sweep starts.</summary>
        public long Revision { get; set; }

        public long Compaction => compaction;

        /// <summary>The compaction revision of the Akka.Persistence journal keys when the cycle began.</summary>
        public long Journals { get; init; }

        /// <summary>Whether a purge requires the sweep, even if it frees nothing.</summary>
        public bool IsNeeded { get; init; }

        /// <summary>The garbage collection of value files (a "pass") to carry out during the sweep, or null.</summary>
        public ValueFileGcPass? Pass => pass;

        /// <summary>The value files that may be emptied. They contain no values newer than <see cref="Revision"/>.</summary>
        public List<ValueFile> Candidates { get; } = [];

        public long BytesBefore { get; set; }

        public Sweep? Sweep { get; set; }
    }
}
