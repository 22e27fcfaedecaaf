using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Maintenance;

/// <summary>
/// Checks once a second whether something else has deleted, truncated or replaced the files of a running node, which open handles would
/// otherwise hide. It runs in the <see cref="MaintenanceActor"/>.
/// </summary>
/// <remarks>
/// A lost snapshot is taken again, lost values and SSTables are marked for repair from other members, and <see cref="DirectoryGuard"/>
/// checks the remaining files. The check runs on the same thread that deletes files, so it never mistakes the node's own deletions for a
/// loss (docs/internals/storage.md, "Files that disappear").
/// </remarks>
internal sealed class DataFileMonitor(
    ActorHost host, ReplicaView replica, NodeOptions options, CheckTimes checkTimes, RevisionCheck revisions, Action? restart,
    ILogger logger, MaintenanceDiskQueue disk, SnapshotTaker taker, DirectoryGuard guard)
{
    /// <summary>One check opens at most this many value files. The next one continues with the others.</summary>
    private const int ValueFilesPerCheck = 64;

    /// <summary>The node logs a warning after this many consecutive checks in which an obsolete file could not be deleted.</summary>
    private const int HeldChecksPerWarning = 60;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    /// <summary>How long the node keeps running after its snapshot file was lost, if it fails to write a new one. It then stops.</summary>
    private static readonly TimeSpan s_maxWithoutSnapshot = TimeSpan.FromSeconds(5);

    private readonly FileFingerprints _valueFiles = new(disk.Snapshots.Files);

    /// <summary>The change that was last handled for each path, so that it is handled only once.</summary>
    private readonly Dictionary<string, string> _reported = [];
    private (SnapshotFile File, FileFingerprints Fingerprints)? _snapshot;
    private (FileLostException Loss, TimeSpan At)? _lostSnapshot;
    private int _heldChecks;
    private int _nextValueFile;
    private bool _isBusy;
    private bool _isReplaying;

    /// <summary>Schedules the first check, and lets the guard explain any failure of the node that a lost file has caused.</summary>
    public void Start()
    {
        host.Lifetime.Explain = failure => guard.Explain(failure, isOnlyMember: replica.Members.Count == 1);
        host.MaintenanceDueAt = TimeSpan.Zero;

        // Log an empty start of a single member, because the node cannot distinguish its first start from a start after someone emptied its
        // directory.
        if (replica.RecoveredIndex == 0 && !replica.WasReset && replica.Members.Count == 1)
            logger.LogInformation(
                "{Node} found no data in {Directory}, so it starts empty.", replica.Name, options.DataDirectory);
    }

    public void Continue()
    {
        if (_isBusy || replica.IsStopping || host.Now < host.MaintenanceDueAt) return;
        if (disk.Snapshots.Newest is not null) _lostSnapshot = null;
        if (_lostSnapshot is var (loss, at) && taker.InProgressIndex is null && host.Now - at > s_maxWithoutSnapshot) throw loss;
        (_isBusy, host.MaintenanceDueAt) = (true, host.Now + s_period);
        disk.Run(Check, () => _isBusy = false);
    }

    private void Check()
    {
        foreach (var path in guard.Check())
            logger.LogWarning("{Node} has rewritten {Path}, because the file was deleted or changed.", replica.Name, path);
        DeleteLeftovers();
        CheckSnapshot();
        if (!_isReplaying && replica.Values is { } values) CheckValueFiles(values);
        checkTimes.Save(host.Time.GetUtcNow());
        revisions.Save();
    }

    private void DeleteLeftovers()
    {
        List<string> held =
            [.. guard.DeleteLeftovers(), .. disk.Snapshots.DeleteLeftovers(), .. replica.Values?.Files.Leftovers.Retry() ?? []];
        _heldChecks = held.Count == 0 ? 0 : _heldChecks + 1;
        if (_heldChecks == 0 || _heldChecks % HeldChecksPerWarning != 0) return;
        logger.LogWarning(
            "{Node} cannot free space, because another program keeps {Path} open, or the file is read-only. Close that program.",
            replica.Name, held[0]);
    }

    private void CheckSnapshot()
    {
        if (disk.Snapshots.Newest is not { } newest) return;
        if (!ReferenceEquals(_snapshot?.File, newest)) _snapshot = (newest, new(disk.Snapshots.Files));
        if (_snapshot!.Value.Fingerprints.FindChange(newest.Path, newest.SizeBytes) is not { } change) return;
        logger.LogWarning("{Node} is taking a new snapshot, because {Path} {Change}.", replica.Name, newest.Path, change);
        _lostSnapshot = (new(newest.Path, change), host.Now);
        disk.Snapshots.Files.CreateDirectory(disk.Snapshots.Directory);
        disk.Snapshots.Discard(newest);
        host.Storage.Tell(new SnapshotNeeded(newest.Header.Index));
        host.Storage.Tell(new SnapshotRequested());
    }

    /// <summary>
    /// Checks the value files and SSTables. A changed file is reopened, so that reads notice the loss and trigger the normal repair.
    /// </summary>
    private void CheckValueFiles(ValueStore values)
    {
        var files = values.Files.All.Where(file => !file.IsMissing && file.State != ValueFileState.Retired)
            .Concat(replica.State.View.Index.Older.Files.Select(run => run.File).Where(file => !file.IsMissing))
            .Select(file => (File: file, Path: values.Files.GetPath(file.Number))).ToList();
        _valueFiles.KeepOnly(files.Select(file => file.Path));
        foreach (var path in _reported.Keys.Except(files.Select(file => file.Path)).ToList()) _reported.Remove(path);
        for (var i = 0; i < Math.Min(files.Count, ValueFilesPerCheck); i++)
        {
            _nextValueFile = (_nextValueFile + 1) % files.Count;
            var (file, path) = files[_nextValueFile];
            var change = file.AppendHandle?.FindChange() ?? _valueFiles.FindChange(path, file.SizeBytes);
            if (change is FileChange.Missing or FileChange.Truncated && TryReplay(file, change)) return;
            if (change is not null && file.AppendHandle is not null) values.Writer.Seal();
            if (change == _reported.GetValueOrDefault(path)) continue;
            values.Files.Reopen(file);

            // Have the scrubber verify a value file. A changed SSTable is marked as corrupt right away.
            if (!file.IsIndex) values.RepairQueue.Suspect(ValueFiles.ToLocation(file.Number, 0));
            else if (change is not null && file.SizeBytes > 0) file.IsCorrupt = true;
            _reported.Remove(path);
            if (change is null) continue;
            _reported[path] = change;
            if (file.IsIndex) continue;
            logger.LogWarning(
                "{Node} found that {Path} {Change}. It will ask the other members for the corrupt values.", replica.Name, path, change);
        }
    }

    /// <summary>
    /// Returns true if it restarts the node to rebuild the file's lost values from the log. It does so only in a single-member cluster,
    /// which has no peer to repair from, and only for values written since the last snapshot, because the log still contains those.
    /// </summary>
    private bool TryReplay(ValueFile file, string change)
    {
        var hasNewValues = file.AppendHandle is not null || !disk.Snapshots.RefersTo(file.Number);
        if (!hasNewValues || restart is null || replica.Members.Count > 1) return false;
        logger.LogWarning(
            "{Node} found that {Path} {Change}. It is restarting to rebuild the values since its last snapshot from its log.",
            replica.Name, replica.Values!.Files.GetPath(file.Number), change);
        _isReplaying = true;
        restart();
        return true;
    }
}
