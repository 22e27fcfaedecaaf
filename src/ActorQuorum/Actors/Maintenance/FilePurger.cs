using ActorQuorum.Actors.Indexes;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Values;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Replicas;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Maintenance;

/// <summary>
/// Physically erases deleted Akka.Persistence events from all files of this member, when a client requests a purge. It runs in the
/// <see cref="MaintenanceActor"/>.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>It waits until the key index has dropped the deleted versions, so that nothing copies them any more.</item>
/// <item>It records the newest value file, SSTable, log segment and snapshot that may contain them (<see cref="OldFiles"/>).</item>
/// <item>It makes the regular maintenance replace all those files.</item>
/// <item>When none of them is left on disk, it publishes the purged revision (docs/internals/storage.md, "Purging").</item>
/// </list>
/// </remarks>
internal sealed class FilePurger(
    ActorHost host, ReplicaView replica, NodeOptions options, WritableMaintenanceStatus maintenanceStatus, ValueStore? valueStore,
    ILogStore logStore, ILogger logger, MaintenanceDiskQueue disk, ValueReclaimer? valueReclaimer, IndexReclaimer? indexReclaimer)
{
    private readonly Throttle _checkThrottle = new(TimeSpan.FromMilliseconds(250));
    private long _wantedRevision;

    /// <summary>The revision of the purge in progress, or of the last one.</summary>
    private long _purgingRevision;
    private OldFiles? _oldFiles;
    private long _trimmedIndex;
    private bool _isWaitingForDisk;

    public bool IsBusy => _wantedRevision > replica.PurgedRevision;

    private bool IsPurging => _purgingRevision > replica.PurgedRevision;

    /// <summary>
    /// Whether step 1 is done. An index on disk drops versions in a sweep (a merge of all its SSTables), and one in memory frees them
    /// directly.
    /// </summary>
    private bool HasDroppedVersions =>
        replica.State.View.Index.HasFiles ? indexReclaimer!.SweptJournals >= _purgingRevision : !replica.State.IsFreeing;

    /// <summary>Requests a purge up to a revision. A running purge completes first, so that frequent requests cannot starve it.</summary>
    public void Request(long revision) => _wantedRevision = revision;

    public void Continue()
    {
        if (!IsBusy || _isWaitingForDisk || !_checkThrottle.Allows(host.Now)) return;
        if (!IsPurging) _purgingRevision = _wantedRevision;
        if (logStore is not WriteAheadLog log) End();
        else if (_oldFiles is { } old) CheckProgress(log, old);
        else if (HasDroppedVersions) MarkOldFiles(log);
    }

    /// <summary>
    /// Returns whether the purge needs a sweep: first to drop the deleted versions, and later to replace the old SSTables.
    /// </summary>
    public bool IsSweepNeeded()
    {
        if (!IsPurging) return false;
        if (_oldFiles is not { } old) return !HasDroppedVersions;
        return replica.State.View.Index.Older.Files.Any(file => file.File.Number <= old.LastNumber);
    }

    /// <summary>
    /// Records which files must be replaced. It first writes the values that are buffered in memory, because they can include deleted ones.
    /// </summary>
    private void MarkOldFiles(WriteAheadLog log)
    {
        OldFiles? old = null;
        Run(
            () =>
            {
                valueStore?.WriteBuffer.WriteAll();
                valueStore?.Writer.Seal();

                // The disk is too full for the buffered values, so try again at the next check.
                if (valueStore is { WriteBuffer: { IsDiskFull: true, SizeBytes: > 0 } }) return;
                old = new(valueStore?.Files.ListDirectory().DefaultIfEmpty().Max() ?? 0, log.EndSegment(), replica.State.AppliedIndex);
            },
            () =>
            {
                _oldFiles = old;
                valueReclaimer?.EmptiesUpTo = old?.LastNumber ?? 0;
            });
    }

    private void CheckProgress(WriteAheadLog log, OldFiles old)
    {
        var hasOldSegment = true;
        var hasOtherFiles = true;
        Run(
            () =>
            {
                hasOldSegment = log.HasSegmentUpTo(old.LastSegment);
                hasOtherFiles = !TryDeleteReplacedState() || HasSnapshotUpTo(old.LastIndex)
                    || valueStore?.Files.ListDirectory().Any(number => number <= old.LastNumber) == true;
                if (hasOldSegment || hasOtherFiles) return;

                // A power loss would bring deleted files back. The log flushes its own deletions.
                valueStore?.Files.FlushDirectory();
                disk.Snapshots.Files.FlushDirectory(disk.Snapshots.Directory);
            },
            () =>
            {
                if (hasOldSegment || (disk.Snapshots.Newest?.Header.Index ?? 0) <= old.LastIndex) TrimLog(old);
                else if (!hasOtherFiles) End();
            });
    }

    /// <summary>
    /// Deletes the backup that <see cref="DivergedStateBackup"/> saved before a repair, because it can contain the deleted events too.
    /// </summary>
    private bool TryDeleteReplacedState()
    {
        var files = disk.Snapshots.Files;
        var root = options.DataDirectory;
        if (!files.List(root).Contains(DivergedStateBackup.FileName)) return true;
        if (!files.TryDelete(Path.Combine(root, DivergedStateBackup.FileName))) return false;
        files.FlushDirectory(root);
        return true;
    }

    /// <summary>
    /// Returns whether an old snapshot remains. Unfinished snapshots and transfers count too, because their names do not reveal their
    /// content.
    /// </summary>
    private bool HasSnapshotUpTo(long index) => disk.Snapshots.Files.List(disk.Snapshots.Directory).Any(name =>
        SnapshotFiles.ParseIndex(name) <= index
        || name.EndsWith(SnapshotFiles.PartSuffix, StringComparison.Ordinal)
        || name.EndsWith(SegmentFile.TempSuffix, StringComparison.Ordinal));

    /// <summary>
    /// Requests a snapshot, and truncation of the log up to it (<c>EntryUnusable</c>). The snapshot must have a higher index than the old
    /// snapshots, so this method does nothing until a new entry is applied. Such an entry always comes, because the client keeps retrying
    /// its purge command. If the old log segment survives this snapshot, a later call requests another.
    /// </summary>
    private void TrimLog(OldFiles old)
    {
        var appliedIndex = replica.State.AppliedIndex;
        var isTrimming = _trimmedIndex > (disk.Snapshots.Newest?.Header.Index ?? 0);
        if (isTrimming || appliedIndex <= Math.Max(old.LastIndex, _trimmedIndex)) return;
        _trimmedIndex = appliedIndex;
        host.Election.Tell(new EntryUnusable(appliedIndex));
        host.Storage.Tell(new SnapshotNeeded(appliedIndex));
    }

    private void End()
    {
        _oldFiles = null;
        valueReclaimer?.EmptiesUpTo = 0;
        maintenanceStatus.PurgedRevision = _purgingRevision;
        logger.LogInformation(
            "{Node} has purged its files of the events that were deleted before revision {Revision}.", replica.Name, _purgingRevision);
    }

    private void Run(Action work, Action then)
    {
        _isWaitingForDisk = true;
        disk.Run(work, () =>
        {
            _isWaitingForDisk = false;
            then();
        });
    }

    /// <summary>The files that may contain deleted events.</summary>
    /// <param name="LastNumber">The highest number of such a value file or SSTable.</param>
    /// <param name="LastSegment">The highest number of such a log segment.</param>
    /// <param name="LastIndex">The highest log index of such a snapshot.</param>
    private sealed record OldFiles(int LastNumber, long LastSegment, long LastIndex);
}
