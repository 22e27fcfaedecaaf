using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Runs;
using Akka.Actor;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Keeps the disk's account in step with the index files. It measures what a compaction has freed, sets aside the room for the next
/// steps, asks for the snapshots that make finished steps durable, and deletes the files that are no longer needed.
/// </summary>
internal sealed class IndexAccount(ActorHost context, Replica node, UpkeepDisk disk, SnapshotTaker taker, IndexMerger merger)
{
    /// <summary>Replaced files of this many times the largest size do not wait for a regular snapshot.</summary>
    private const int MaxReplacedFiles = 2;

    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(250);

    /// <summary>How long finished steps wait for a regular snapshot.</summary>
    private static readonly TimeSpan s_snapshotDelay = TimeSpan.FromSeconds(5);

    private readonly ValueStore _values = node.Store.Values!;
    private long _checkedCompaction = CompactedRevision.None;
    private bool _isBusy;
    private bool _canMeasure = true;
    private TimeSpan _nextLook;
    private TimeSpan? _unlistedSince;

    private KeyIndexRoot Index => node.View.State.View.Index;

    public void Continue()
    {
        if (_isBusy) return;
        var index = Index;
        var isOutdated = index.MeasuredAt < index.Oldest || _checkedCompaction != index.Oldest;
        if (index.HasFiles && isOutdated && _canMeasure && node.Store.Files.IndexChanges.IsEmpty)
        {
            _canMeasure = false;
            Run(() => Measure(index));
        }
        else if (context.Now >= _nextLook)
        {
            _nextLook = context.Now + s_period;
            _canMeasure = true;
            Look();
        }
    }

    private void Measure(KeyIndexRoot index)
    {
        try
        {
            if (index.MeasuredAt < index.Oldest)
            {
                var history = index.MeasureHistory();
                node.Store.Files.IndexChanges.Add(current => current.SetMeasured(index, history));
                context.Storage.Tell(IndexAdvanced.Instance);
            }

            if (_checkedCompaction != index.Oldest) node.View.CompactedLargeDelete = HasLargeDelete(index) ? index.Oldest : 0;
            _checkedCompaction = index.Oldest;
        }
        catch (ValueUnavailableException)
        {
            // The index is damaged, or has changed. The next look tries again.
        }
    }

    /// <summary>Whether the oldest readable revision has deleted so many keys that keeping its events takes much room.</summary>
    private bool HasLargeDelete(KeyIndexRoot index)
    {
        var missingBytes = Math.Min(_values.Options.StepBytes, _values.Options.RemovalBytes);
        foreach (var change in index.Runs.Changes(index.Oldest, KeyRange.All).TakeWhile(change => change.Revision == index.Oldest))
        {
            if (change.NetKeys < 0) missingBytes -= KeySizes.MeasureTombstone(change.Key);
            if (missingBytes <= 0) return true;
        }

        return false;
    }

    private void Look()
    {
        // A file is sealed only after the state that uses it was published, so read the files first.
        List<ValueFile> all = [.. _values.Files.Indexes];
        var complete = all.FindAll(file => file.State == ValueFileState.Sealed);
        var index = Index;
        SetAsideRoom(index, all.Sum(file => file.SizeBytes));
        List<ValueFile> unused = [.. complete.Except(index.Older.Files.Select(file => file.File))];
        RequestSnapshotIfDue(index, unused);
        unused.RemoveAll(file => file.HasReaders || disk.Snapshots.RefersTo(file.Number));
        if (unused.Count > 0) Run(() => unused.ForEach(_values.Files.Delete));
    }

    /// <summary>The files that running merges have written, or not deleted yet, have taken a part of that room already.</summary>
    private void SetAsideRoom(KeyIndexRoot index, long fileBytes)
    {
        if (node.Disk is not { } gauge) return;
        _values.IndexFileBytes = _values.Options.GetIndexFileBytes(gauge.CapacityBytes);
        var layers = index.Older;
        var neededBytes = node.View.State.View.Level >= FeatureLevel.BoundedSteps ? layers.StepBytes : layers.UsedBytes;
        var stepBytes = Math.Max(0, neededBytes - Math.Max(0, fileBytes - layers.UsedBytes));
        var planner = merger.CreatePlanner(index);
        gauge.MergeBytes = layers.IsEmpty ? 0 : stepBytes + index.UnwrittenBytes + planner.PendingRemovalBytes;
        node.View.UnmergeableDelete = planner.KeepsCompactedRemoval ? index.Oldest : 0;
    }

    private void RequestSnapshotIfDue(KeyIndexRoot index, List<ValueFile> unused)
    {
        var listed = disk.Snapshots.Newest?.References?.Files ?? [];
        var replacedBytes = unused.Where(file => listed.Contains(file.Number)).Sum(file => Math.Max(1, file.SizeBytes));
        var differs = replacedBytes > 0 || index.Older.Files.Any(file => !listed.Contains(file.File.Number));
        _unlistedSince = differs ? _unlistedSince ?? context.Now : null;
        if (!differs || taker.DraftIndex is not null) return;

        // A snapshot cannot replace one of the same entry while that is being read.
        var newest = disk.Snapshots.Newest;
        if (newest?.Header.Index == node.View.State.AppliedIndex && disk.Snapshots.IsBeingRead(newest)) return;

        var isUrgent = replacedBytes >= MaxReplacedFiles * _values.IndexFileBytes
            || (replacedBytes > 0 && node.Disk is { IsCrowded: true });
        if (!isUrgent && context.Now - _unlistedSince < s_snapshotDelay) return;
        _unlistedSince = null;
        context.Storage.Tell(isUrgent ? FilesReplaced.Instance : ValuesMoved.Instance);
    }

    private void Run(Action work)
    {
        _isBusy = true;
        disk.Run(work, () => _isBusy = false);
    }
}
