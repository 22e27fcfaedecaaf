using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using Akka.Actor;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// A request for a sweep, and its progress. A sweep is a merge of all layers of the LSM tree (a major compaction), which drops obsolete
/// versions. <see cref="IndexReclaimer"/> requests it, and <see cref="IndexMerger"/> runs it.
/// </summary>
/// <param name="emptied">The numbers of the value files whose live values the sweep moves elsewhere.</param>
internal sealed class Sweep(IReadOnlySet<int> emptied)
{
    public IReadOnlySet<int> ValueFilesToEmpty => emptied;

    /// <summary>Whether the first step of the sweep's final merge, the one into the oldest sorted run, is published.</summary>
    public bool HasBegun { get; set; }

    /// <summary>Whether the final merge includes all on-disk layers. Corruption or a lack of disk space can exclude some.</summary>
    public bool HasAllLayers { get; set; }

    /// <summary>Null while it runs. False if it has failed.</summary>
    public bool? HasSucceeded { get; set; }

    public long MovedBytes { get; set; }
}

/// <summary>
/// Runs the merges (LSM compactions) of the key index in the background, at a limited rate, as part of <see cref="IndexMaintenance"/>.
/// </summary>
/// <remarks>
/// A merge is divided into steps:
/// <list type="number">
/// <item><see cref="MergePlanner"/> chooses the next <see cref="MergeStep"/> from the published index.</item>
/// <item>The step writes its output on the maintenance disk thread, piece by piece.</item>
/// <item>The <see cref="StorageActor"/> publishes an index in which the output replaces the merged input.</item>
/// </list>
/// Because each step is planned from the published index alone, several merges can interleave, and a merge resumes after a restart
/// (docs/internals/storage.md, "Merging").
/// </remarks>
#pragma warning disable CA1001 // A step is disposed when it is published or given up. When the node stops, the store closes its files.
internal sealed class IndexMerger(
    ActorHost host, ReplicaView replica, StorageOptions storageOptions, IndexEditQueue indexEdits, DiskSpaceAccount? diskSpace,
    MaintenanceDiskQueue disk, ValueStore values, BlockedMaintenanceReporter blocked)
#pragma warning restore CA1001
{
    /// <summary>With at least this many layers, merging does not wait for the log replay at startup.</summary>
    private const int MaxLayersAtStart = 20;

    /// <summary>
    /// When the tree has this many times its limit of layers, merging ignores its rate limit. Throttling the writers would not be enough,
    /// because large deletes add layers and are never throttled.
    /// </summary>
    private const int UrgentFactor = 2;

    /// <summary>
    /// On a nearly full disk, a step writes smaller files. The smallest size is the one that a disk this many times smaller would normally
    /// use.
    /// </summary>
    private const int SmallFileDivisor = 16;

    /// <summary>The store counts as idle if fewer than this many revisions were written in the last <see cref="s_idleTime"/>.</summary>
    private const int IdleRevisions = 100;

    private static readonly TimeSpan s_idleTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);

    private readonly ByteRateLimiter _rate = new(storageOptions.MaintenanceRateBytes);

    /// <summary>The layers for which planning last found no work, and the time until which they are not examined again.</summary>
    private (object? Layers, TimeSpan Until) _nothingToMerge;
    private (long Revision, TimeSpan At) _lastWrites = (0, host.Now);
    private MergeStep? _step;

    /// <summary>Whether the current step is the first one of the sweep's final merge.</summary>
    private bool _beginsSweep;

    /// <summary>Copies live values out of the value files that a sweep empties.</summary>
    private ValueMover? _mover;
    private Sweep? _sweep;
    private TimeSpan _retryAt;
    private bool _isBusy;

    /// <summary>Whether no step is running or waiting to be published.</summary>
    public bool IsIdle => _step is null && !_isBusy;

    /// <summary>Whether the last step has found the disk full.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>
    /// Whether a merge into the oldest sorted run (the bottom layer) is under way. Like a sweep, such a merge drops obsolete versions.
    /// </summary>
    public bool IsMergingOldest
    {
        get
        {
            var planner = CreatePlanner(Index);
            return planner.Unfinished.Any(planner.IncludesOldestLayer);
        }
    }

    /// <summary>
    /// The published key index. Its <c>Older</c> property holds the layers below the active memtable, which are the input of merges.
    /// </summary>
    private KeyIndexRoot Index => replica.State.View.Index;

    /// <summary>
    /// The space to keep free for the next snapshot, because a step's input files can be deleted only after that snapshot.
    /// </summary>
    private long SnapshotBytes => (diskSpace?.SnapshotBytes ?? 0) + Index.UnwrittenBytes;

    private long AvailableBytes => diskSpace?.FreeBytes - values.Options.IndexReserveBytes - SnapshotBytes ?? long.MaxValue;

    /// <summary>
    /// Whether a step would fit on the disk. Normally a successful step clears the full-disk problem. When there is nothing left to merge,
    /// this check clears it instead.
    /// </summary>
    private bool HasSpaceForStep => diskSpace is { IsNearReserve: false } && AvailableBytes >= values.IndexFileBytes;

    /// <summary>Starts a sweep. It replaces any sweep in progress, and uses the output of that sweep's finished steps as input.</summary>
    public void Begin(Sweep sweep)
    {
        _beginsSweep = false;
        _sweep = sweep;
        _nothingToMerge = default;
    }

    /// <summary>Starts or advances a step, unless a disk job is running.</summary>
    /// <param name="isPaused">Whether a repair needs the layers to stay unchanged. An incomplete step is then abandoned.</param>
    public void Continue(bool isPaused)
    {
        if (Index.Revision - _lastWrites.Revision >= IdleRevisions) _lastWrites = (Index.Revision, host.Now);
        if (_isBusy) return;

        // A step has outputs once it is complete, and is disposed once they are published. An incomplete step is abandoned if merging is
        // paused, or if its inputs are no longer layers of the index.
        if (_step is { Outputs: not null, IsDisposed: true }) OnPublished();
        else if (_step is { Outputs: null } && (isPaused || Index.Older.IndexOf(_step.Inputs) < 0)) AbandonStep();
        if (_step is null && !isPaused && !_isBusy && host.Now >= _retryAt) Plan();
        if (_step is { Outputs: null } step && !_isBusy && (_rate.HasCapacity(host.Now) || IsUrgent())) Advance(step);
    }

    public MergePlanner CreatePlanner(KeyIndexRoot index) => new(index, values)
    {
        TemporaryBytes = AvailableBytes, SpareBytes = diskSpace?.WritableBytes ?? long.MaxValue,
    };

    private bool IsUrgent() => Index.Older.All.Length >= UrgentFactor * MergePlanner.GetLayerLimit(Index.Older, values.Options);

    private void Plan()
    {
        var index = Index;
        if (index.Older.IsEmpty || (index.Older == _nothingToMerge.Layers && host.Now < _nothingToMerge.Until)) return;

        // Drop the reference to the old layers, because they can include a memtable that must not stay in memory while merges run.
        _nothingToMerge = default;

        // Postpone merging while the node replays its log at startup, because a merge would slow down the replay.
        if (replica.State.AppliedIndex < replica.ReplayEnd && index.Older.All.Length < MaxLayersAtStart)
        {
            _retryAt = host.Now + (2 * s_retryPause);
            return;
        }

        var planner = CreatePlanner(index);
        if (Choose(planner) is not { } choice)
        {
            _nothingToMerge = (index.Older, host.Now + s_retryPause);
            if (planner.LacksSpace()) ReportDiskFull();
            else if (!IsDiskFull || HasSpaceForStep) blocked.Clear(MaintenanceWork.Merge);
            EndMover();
            return;
        }

        _mover ??= new(values);
        _mover.FilesToEmpty = _sweep?.ValueFilesToEmpty ?? new HashSet<int>();
        var smallestBytes = values.Options.GetIndexFileBytes(diskSpace?.CapacityBytes / SmallFileDivisor ?? 0);
        _step = new(values, index.Older, choice, index.Watermark)
        {
            IsBounded = true,
            FileBytes = Math.Min(values.IndexFileBytes, Math.Max(AvailableBytes / 2, Math.Min(smallestBytes, values.IndexFileBytes))),
            KeptFreeBytes = SnapshotBytes,
            Values = _mover,
        };
    }

    /// <summary>
    /// Chooses the next merge, or returns null if there is none. Routine merges normally go first, because they are short. On a nearly full
    /// disk, a merge into the oldest run goes first, because it frees garbage.
    /// </summary>
    private MergeChoice? Choose(MergePlanner planner)
    {
        _beginsSweep = false;
        var oldest = planner.Unfinished.Where(planner.IncludesOldestLayer).Cast<MergeChoice?>().FirstOrDefault();
        if (_sweep is { HasBegun: true } && oldest is null) EndSweep(hasSucceeded: true);

        // Without a sweep, or once its final merge has begun and continues like any unfinished merge, make the ordinary choice.
        if (_sweep is null or { HasBegun: true })
        {
            var isLowOnSpace = diskSpace is { IsNearReserve: true } && !IsUrgent();
            if (isLowOnSpace && oldest is { } freeing && planner.CanContinue(freeing)) return freeing;
            var isStoreIdle = host.Now - _lastWrites.At >= s_idleTime && diskSpace is not { IsLowOnSpace: true };
            return planner.ChooseRoutine() ?? (isStoreIdle && !planner.Unfinished.Any() ? planner.ChooseIdleMerge() : null);
        }

        var choice = planner.ChooseSweep(out _beginsSweep);
        if (choice is { } chosen) _sweep.HasAllLayers = Index.Older.All.Take(chosen.First).All(layer => layer is Memtable);
        if (choice is null) EndSweep(hasSucceeded: false);
        return choice;
    }

    private void Advance(MergeStep step)
    {
        _isBusy = true;
        var movedBefore = _mover!.MovedBytes;
        var spentBytes = 0L;
        disk.TryRun(() => spentBytes = step.Advance(values.Options.StepBytes), failure =>
        {
            _isBusy = false;
            _rate.Spend(spentBytes);
            _sweep?.MovedBytes += _mover.MovedBytes - movedBefore;
            if (failure is not null) OnFailed(failure);
            if (step.Outputs is null) return;
            indexEdits.Add(step, published: () => host.Maintenance.Tell(NodeTick.Instance));
            host.Storage.Tell(new IndexAdvanced());
        });
    }

    private void OnPublished()
    {
        // The step can replace a corrupt file before IndexScrubber has noticed it. Until the next snapshot, a restart would return to it.
        if (_step!.Inputs.OfType<SortedRun>().SelectMany(run => run.Files).Any(file => file.File.IsCorrupt))
            host.Storage.Tell(new FilesReplaced());
        _step = null;
        _mover!.OnPublished();
        if (_beginsSweep) _sweep?.HasBegun = true;
        IsDiskFull = false;
        blocked.Clear(MaintenanceWork.Merge);
    }

    /// <summary>Abandons the step and retries later. If an input is corrupt, <see cref="IndexScrubber"/> reports it.</summary>
    private void OnFailed(IOException failure)
    {
        AbandonStep();
        EndSweep(hasSucceeded: false);
        _retryAt = host.Now + s_retryPause;
        IsDiskFull = failure is DiskFullException;
        if (IsDiskFull) ReportDiskFull();
    }

    private void ReportDiskFull() => blocked.Report(
        MaintenanceWork.Merge, $"the disk has {diskSpace?.FreeBytes >> 20} MiB free, and that is too little for the next step");

    private void AbandonStep()
    {
        _step!.Dispose();
        _step = null;
        EndMover();
    }

    private void EndSweep(bool hasSucceeded)
    {
        _sweep?.HasSucceeded = hasSucceeded;
        _sweep = null;
    }

    private void EndMover()
    {
        if (_mover is not { } mover) return;
        _mover = null;
        _isBusy = true;
        disk.Run(mover.Release, () => _isBusy = false);
    }
}
