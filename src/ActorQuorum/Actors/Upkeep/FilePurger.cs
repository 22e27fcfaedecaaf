using ActorQuorum.Actors.Indexes;
using ActorQuorum.Actors.Values;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Durability.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Replicas;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Upkeep;

/// <summary>
/// Removes what the journals have deleted from all files of this member (docs/internals/storage.md, "Purging"). First the index drops the
/// deleted versions, so that nothing copies them any more. Then the ordinary upkeep replaces every file that exists at that moment. The
/// purge ends when the directories have none of them.
/// </summary>
internal sealed class FilePurger
{
    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(250);

    private readonly ActorHost _context;
    private readonly Replica _node;
    private readonly UpkeepDisk _disk;
    private readonly ValueReclaimer? _values;
    private readonly IndexReclaimer? _index;
    private long _wantedRevision;
    private long _revision;
    private OldFiles? _old;
    private long _trimmedIndex;
    private bool _isWaitingForDisk;
    private TimeSpan _nextLook;

    public FilePurger(ActorHost context, Replica node, UpkeepDisk disk, ValueReclaimer? values, IndexReclaimer? index)
    {
        _context = context;
        _node = node;
        _disk = disk;
        _values = values;
        _index = index;
        index?.IsSweepNeeded = IsSweepNeeded;
    }

    public bool IsBusy => _wantedRevision > _node.View.PurgedRevision;

    private bool IsPurging => _revision > _node.View.PurgedRevision;

    private bool HasDroppedVersions =>
        _node.View.State.View.Index.HasFiles ? _index!.SweptJournals >= _revision : !_node.View.State.IsFreeing;

    /// <summary>A purge that has begun ends first, so that frequent requests cannot keep it from ending.</summary>
    public void Request(long revision) => _wantedRevision = revision;

    public void Continue()
    {
        if (!IsBusy || _isWaitingForDisk || _context.Now < _nextLook) return;
        _nextLook = _context.Now + s_period;
        if (!IsPurging) _revision = _wantedRevision;
        if (_node.Storage.Log is not WriteAheadLog log) End();
        else if (_old is { } old) Look(log, old);
        else if (HasDroppedVersions) MarkOldFiles(log);
    }

    private bool IsSweepNeeded()
    {
        if (!IsPurging) return false;
        if (_old is not { } old) return !HasDroppedVersions;
        return _node.View.State.View.Index.Older.Files.Any(file => file.File.Number <= old.LastNumber);
    }

    /// <summary>Deleted values can still wait in memory to be written.</summary>
    private void MarkOldFiles(WriteAheadLog log)
    {
        var values = _node.Store.Values;
        OldFiles? old = null;
        Run(
            () =>
            {
                values?.New.WriteAll();
                values?.Writer.Seal();
                if (values is { New: { LacksRoom: true, SizeBytes: > 0 } }) return;
                old = new(values?.Files.ListDirectory().DefaultIfEmpty().Max() ?? 0, log.EndSegment(), _node.View.State.AppliedIndex);
            },
            () =>
            {
                _old = old;
                _values?.EmptiesUpTo = old?.LastNumber ?? 0;
            });
    }

    private void Look(WriteAheadLog log, OldFiles old)
    {
        var hasOldSegment = true;
        var hasOtherFiles = true;
        Run(
            () =>
            {
                hasOldSegment = log.HasSegmentUpTo(old.LastSegment);
                hasOtherFiles = !TryDeleteReplacedState() || HasSnapshotUpTo(old.LastIndex)
                    || _node.Store.Values?.Files.ListDirectory().Any(number => number <= old.LastNumber) == true;
                if (hasOldSegment || hasOtherFiles) return;

                // A power loss would bring deleted files back. The log flushes its own deletions.
                _node.Store.Values?.Files.FlushDirectory();
                _disk.Snapshots.Files.FlushDirectory(_disk.Snapshots.Directory);
            },
            () =>
            {
                if (hasOldSegment || (_disk.Snapshots.Newest?.Header.Index ?? 0) <= old.LastIndex) TrimLog(old);
                else if (!hasOtherFiles) End();
            });
    }

    /// <summary>The state that a repair has set aside can have the deleted events too.</summary>
    private bool TryDeleteReplacedState()
    {
        var files = _disk.Snapshots.Files;
        var root = _node.Options.DataDirectory;
        if (!files.List(root).Contains(ReplacedState.FileName)) return true;
        if (!files.TryDelete(Path.Combine(root, ReplacedState.FileName))) return false;
        files.FlushDirectory(root);
        return true;
    }

    /// <summary>An unfinished snapshot or transfer counts too, because its name does not tell its content.</summary>
    private bool HasSnapshotUpTo(long index) => _disk.Snapshots.Files.List(_disk.Snapshots.Directory).Any(name =>
        SnapshotFiles.ParseIndex(name) <= index
        || name.EndsWith(SnapshotFiles.PartSuffix, StringComparison.Ordinal)
        || name.EndsWith(SegmentFile.TempSuffix, StringComparison.Ordinal));

    /// <summary>The repeated command brings new entries. If one snapshot does not cover the whole old segment, the next one does.</summary>
    private void TrimLog(OldFiles old)
    {
        var appliedIndex = _node.View.State.AppliedIndex;
        var isTrimming = _trimmedIndex > (_disk.Snapshots.Newest?.Header.Index ?? 0);
        if (isTrimming || appliedIndex <= Math.Max(old.LastIndex, _trimmedIndex)) return;
        _trimmedIndex = appliedIndex;
        _context.Election.Tell(new EntryUnusable(appliedIndex));
        _context.Storage.Tell(new SnapshotNeeded(appliedIndex));
    }

    private void End()
    {
        _old = null;
        _values?.EmptiesUpTo = 0;
        _node.View.PurgedRevision = _revision;
        _node.StorageLogger.LogInformation(
            "{Node} has purged its files of the events that were deleted before revision {Revision}.", _node.Name, _revision);
    }

    private void Run(Action work, Action then)
    {
        _isWaitingForDisk = true;
        _disk.Run(work, () =>
        {
            _isWaitingForDisk = false;
            then();
        });
    }

    /// <param name="LastNumber">The last value or index file that can have deleted data.</param>
    /// <param name="LastSegment">The last such segment of the log.</param>
    /// <param name="LastIndex">The last entry of such a snapshot.</param>
    private sealed record OldFiles(int LastNumber, long LastSegment, long LastIndex);
}
