using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using Akka.Actor;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Manages the disk space of the key index's SSTables (the files of its LSM tree), as part of <see cref="IndexMaintenance"/>.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>After an MVCC compaction, it measures how much of the index has become garbage.</item>
/// <item>It reserves disk space for the next merge (LSM compaction) steps.</item>
/// <item>It requests snapshots, because a snapshot lists the live SSTables like a manifest, and so makes finished steps durable.</item>
/// <item>It deletes the files that neither the index, a reader nor a snapshot uses.</item>
/// </list>
/// </remarks>
internal sealed class IndexSpaceManager(
    ActorHost host, ReplicaView replica, WritableMaintenanceStatus maintenanceStatus, IndexEditQueue indexEdits, ValueStore values,
    DiskSpaceAccount? diskSpace, MaintenanceDiskQueue disk, SnapshotTaker taker, IndexMerger merger)
{
    /// <summary>Once the replaced files add up to this many full-size SSTables, a snapshot is requested immediately.</summary>
    private const int MaxReplacedFiles = 2;

    /// <summary>How long finished merge steps wait for a regular snapshot before one is requested.</summary>
    private static readonly TimeSpan s_snapshotDelay = TimeSpan.FromSeconds(5);

    private readonly Throttle _checkThrottle = new(TimeSpan.FromMilliseconds(250));
    private long _checkedCompaction = CompactedRevision.None;
    private bool _isBusy;

    /// <summary>Limits measuring to once per period.</summary>
    private bool _canMeasure = true;

    /// <summary>Since when the index's SSTables have differed from those that the newest snapshot lists, or null.</summary>
    private TimeSpan? _unlistedSince;

    /// <summary>
    /// The published key index. Its <c>Older</c> property holds the layers below the active memtable, including all SSTables.
    /// </summary>
    private KeyIndexRoot Index => replica.State.View.Index;

    public void Continue()
    {
        if (_isBusy) return;
        var index = Index;

        // Measure again after each MVCC compaction. Oldest is the oldest readable revision, and MeasuredAt is the value that it had at the
        // last measurement.
        var isOutdated = index.MeasuredAt < index.Oldest || _checkedCompaction != index.Oldest;
        if (index.HasFiles && isOutdated && _canMeasure && indexEdits.IsEmpty)
        {
            _canMeasure = false;
            Run(() => Measure(index));
        }
        else if (_checkThrottle.Allows(host.Now))
        {
            _canMeasure = true;
            CheckFiles();
        }
    }

    private void Measure(KeyIndexRoot index)
    {
        try
        {
            if (index.MeasuredAt < index.Oldest)
            {
                var history = index.MeasureHistory();
                indexEdits.Add(current => current.SetMeasured(index, history));
                host.Storage.Tell(new IndexAdvanced());
            }

            if (_checkedCompaction != index.Oldest) maintenanceStatus.CompactedLargeDelete = HasLargeDelete(index) ? index.Oldest : 0;
            _checkedCompaction = index.Oldest;
        }
        catch (ValueUnavailableException)
        {
            // The index is corrupt or has changed. The next check tries again.
        }
    }

    /// <summary>Returns whether the oldest readable revision deleted so many keys that its tombstones take significant space.</summary>
    private bool HasLargeDelete(KeyIndexRoot index)
    {
        var bytesUntilLarge = Math.Min(values.Options.StepBytes, values.Options.RangeTombstoneThresholdBytes);
        foreach (var change in index.AllLayers.Changes(index.Oldest, KeyRange.All).TakeWhile(change => change.Revision == index.Oldest))
        {
            // NetKeys is the change in the number of live keys, so a negative value means a delete.
            if (change.NetKeys < 0) bytesUntilLarge -= KeySizes.MeasureTombstone(change.Key);
            if (bytesUntilLarge <= 0) return true;
        }

        return false;
    }

    private void CheckFiles()
    {
        // List the files before reading the index. A new SSTable becomes Sealed only after an index that uses it was published, so in this
        // order a new file is never mistaken for an unused one.
        List<ValueFile> all = [.. values.Files.Indexes];
        var complete = all.FindAll(file => file.State == ValueFileState.Sealed);
        var index = Index;
        ReserveMergeSpace(index, all.Sum(file => file.SizeBytes));
        List<ValueFile> unused = [.. complete.Except(index.Older.Files.Select(file => file.File))];
        RequestSnapshotIfDue(index, unused);
        unused.RemoveAll(file => file.HasReaders || disk.Snapshots.RefersTo(file.Number));
        if (unused.Count > 0) Run(() => unused.ForEach(values.Files.Delete));
    }

    /// <summary>
    /// Reserves space for the next merge step. Bytes that merges already occupy (unpublished output, and replaced files that are not
    /// deleted yet) count toward that space.
    /// </summary>
    private void ReserveMergeSpace(KeyIndexRoot index, long fileBytes)
    {
        if (diskSpace is not { } diskBudget) return;
        values.IndexFileBytes = values.Options.GetIndexFileBytes(diskBudget.CapacityBytes);
        var layers = index.Older;
        var stepBytes = Math.Max(0, layers.StepBytes - Math.Max(0, fileBytes - layers.UsedBytes));
        var planner = merger.CreatePlanner(index);
        diskBudget.MergeBytes = layers.IsEmpty ? 0 : stepBytes + index.UnwrittenBytes + planner.PendingTombstoneBytes;

        // Publish the revision of a range delete whose tombstones do not fit on the disk, or zero if there is none.
        maintenanceStatus.UnmergeableDelete = planner.HasUnmergeableRangeTombstone ? index.Oldest : 0;
    }

    private void RequestSnapshotIfDue(KeyIndexRoot index, List<ValueFile> unused)
    {
        var listed = disk.Snapshots.Newest?.References?.Files ?? [];
        var replacedBytes = unused.Where(file => listed.Contains(file.Number)).Sum(file => Math.Max(1, file.SizeBytes));
        var differs = replacedBytes > 0 || index.Older.Files.Any(file => !listed.Contains(file.File.Number));
        _unlistedSince = differs ? _unlistedSince ?? host.Now : null;
        if (!differs || taker.InProgressIndex is not null) return;

        // A new snapshot cannot replace one with the same log index while that file is being read.
        var newest = disk.Snapshots.Newest;
        if (newest?.Header.Index == replica.State.AppliedIndex && disk.Snapshots.IsBeingRead(newest)) return;

        var isUrgent = replacedBytes >= MaxReplacedFiles * values.IndexFileBytes
            || (replacedBytes > 0 && diskSpace is { LacksSpaceForLogCopy: true });
        if (!isUrgent && host.Now - _unlistedSince < s_snapshotDelay) return;
        _unlistedSince = null;

        // Both messages request a snapshot. FilesReplaced skips the usual pause between snapshots.
        host.Storage.Tell(isUrgent ? new FilesReplaced() : new ValuesMoved());
    }

    private void Run(Action work)
    {
        _isBusy = true;
        disk.Run(work, () => _isBusy = false);
    }
}
