using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Values;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Garbage collection for a store whose key index is on disk as an LSM tree: frees the space of versions that MVCC compaction has made
/// obsolete. It is part of <see cref="IndexKeeper"/>.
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
    ActorHost context, Replica node, UpkeepDisk disk, SnapshotTaker taker, IndexMerger merger, ValueReclaimer valueReclaimer)
{
    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_minPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMinutes(1);

    /// <summary>The retry delay after a failed sweep. It is short, because other processes may free disk space at any time.</summary>
    private static readonly TimeSpan s_pauseWithoutRoom = TimeSpan.FromSeconds(2);

    private readonly ValueStore _values = node.Store.Values!;
    private Round? _round;
    private long _sweptCompaction = CompactedRevision.None;
    private long _triedCompaction = CompactedRevision.None;

    /// <summary>The size of the index without its garbage, at the start of the current merge into the oldest run.</summary>
    private long? _keptBytesAtStart;
    private bool _isBusy;
    private TimeSpan _nextLook;
    private TimeSpan _endedAt;
    private TimeSpan _pause;

    /// <summary>Returns whether <see cref="FilePurger"/> needs a sweep regardless of the amount of garbage.</summary>
    public Func<bool> IsSweepNeeded { get; set; } = static () => false;

    /// <summary>The revision up to which sweeps have removed the deleted events of Akka.Persistence journals from the index.</summary>
    public long SweptJournals { get; private set; }

    private KeyIndexRoot Index => node.View.State.View.Index;

    private long KeptBytes => Index.Older.UsedBytes - IndexUse.Of(Index).GarbageBytes;

    /// <summary>
    /// Whether the merge into the oldest sorted run should be restarted, because it mostly copies keys whose deletes are in newer layers.
    /// The live data must halve before each restart, so restarts cannot go on forever.
    /// </summary>
    private bool IsMergeOutdated => _keptBytesAtStart is { } before && 2 * KeptBytes < before;

    public void Continue()
    {
        if (_isBusy || context.Now < _nextLook) return;
        _nextLook = context.Now + s_period;
        _keptBytesAtStart = merger.IsMergingOldest ? _keptBytesAtStart ?? KeptBytes : null;
        if (_round?.Sweep is { } sweep)
        {
            if (sweep.HasSucceeded is not null) End(_round);
            else if (IsMergeOutdated) BeginIfWorthIt(Index);
        }
        else if (!Index.HasFiles || node.IsIndexDamaged)
        {
            _round = null;
        }
        else if (_round is null)
        {
            BeginIfWorthIt(Index);
        }
        else
        {
            Prepare(_round, Index);
        }
    }

    private void BeginIfWorthIt(KeyIndexRoot index)
    {
        if (context.Now < _endedAt + (index.Horizon.Progress > _triedCompaction ? s_minPause : _pause)) return;

        // A new sweep would start again at the first key, which helps only if the current merge is blocked or outdated.
        if (merger.IsMergingOldest && !merger.LacksRoom && !IsMergeOutdated) return;
        var minGarbageBytes = Math.Max(_values.Options.StepBytes, valueReclaimer.GetMinGarbageBytes(index.Older.UsedBytes));
        var hasGarbage = index.Horizon.Progress > _sweptCompaction && IndexUse.Of(index).GarbageBytes >= minGarbageBytes;
        var isNeeded = IsSweepNeeded();
        if (!isNeeded && !hasGarbage && valueReclaimer.Wanted is null && FindHealed(index).Count == 0) return;
        _triedCompaction = index.Horizon.Progress;
        var round = new Round(_triedCompaction, valueReclaimer.Wanted) { IsNeeded = isNeeded, Journals = index.Horizon.Journals };
        _round = round;
        _isBusy = true;
        disk.Run(
            () =>
            {
                _values.Writer.Seal();
                round.Candidates.AddRange(_values.Files.All.Where(file => file.State == ValueFileState.Sealed));
                round.Revision = Index.Revision;
            },
            () => _isBusy = false);
    }

    private void Prepare(Round round, KeyIndexRoot index)
    {
        if (!IsInFiles(index, round.Revision))
        {
            if (taker.DraftIndex is null) context.Storage.Tell(ValuesMoved.Instance);
            return;
        }

        var emptied = FindHealed(index);
        var freeBytes = (node.Disk?.FreeBytes ?? long.MaxValue) - (node.Disk?.MergeBytes ?? 0);
        emptied.UnionWith(round.Pass?.Choose(round.Candidates, index.Older, freeBytes) ?? []);
        if (!round.IsNeeded && emptied.Count == 0 && round.Compaction <= _sweptCompaction)
        {
            End(round);
            return;
        }

        round.BytesBefore = index.Older.FileBytes;
        round.Sweep = new(emptied);
        _keptBytesAtStart = null;
        merger.Begin(round.Sweep);
    }

    private void End(Round round)
    {
        var hasGained = round.Sweep is { HasSucceeded: true } sweep && (sweep.MovedBytes > 0 || round.Compaction > _sweptCompaction);
        var isComplete = round.Sweep is { HasSucceeded: true, HasAllLayers: true };
        if (isComplete) SweptJournals = round.Journals;
        _round = null;
        _endedAt = context.Now;
        if (hasGained || (isComplete && round.IsNeeded)) _pause = s_minPause;
        else if (round.Sweep is { HasSucceeded: false }) _pause = s_pauseWithoutRoom;
        else _pause = TimeSpan.FromTicks(Math.Clamp(2 * _pause.Ticks, s_minPause.Ticks, s_maxPause.Ticks));
        context.Storage.Tell(ValuesMoved.Instance);
        if (!hasGained) return;
        _sweptCompaction = round.Compaction;
        node.StorageLogger.LogInformation(
            "{Node} has merged its index files from {Before} to {After} bytes, and copied {Moved} bytes of values.",
            node.Name, round.BytesBefore, Index.Older.FileBytes, round.Sweep!.MovedBytes);
    }

    /// <summary>Returns whether all changes up to the revision have been flushed from the memtables.</summary>
    private static bool IsInFiles(KeyIndexRoot index, long revision) =>
        index.LayersRevision >= revision && index.Older.All.OfType<MemoryRun>().All(tree => tree.History.Start >= revision);

    /// <summary>
    /// Returns the value files that contain corrupt values which were repaired elsewhere, but to which the index still points.
    /// </summary>
    private HashSet<int> FindHealed(KeyIndexRoot index) =>
    [
        .. _values.Files.Healed.List().Select(ValueFiles.GetNumber).Distinct()
            .Where(number => index.Older.Files.Any(file => file.Summary.ValueFiles.ContainsKey(number))),
    ];

    private sealed class Round(long compaction, ReclaimPass? pass)
    {
        /// <summary>The revision that must be flushed to SSTables before the sweep starts.</summary>
        public long Revision { get; set; }

        public long Compaction => compaction;

        public long Journals { get; init; }

        public bool IsNeeded { get; init; }

        public ReclaimPass? Pass => pass;

        /// <summary>The value files that may be emptied. They contain no values newer than <see cref="Revision"/>.</summary>
        public List<ValueFile> Candidates { get; } = [];

        public long BytesBefore { get; set; }

        public Sweep? Sweep { get; set; }
    }
}
