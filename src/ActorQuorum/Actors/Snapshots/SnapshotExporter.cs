using ActorQuorum.Actors.Shared;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Snapshots;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// Provides snapshots to callers that save a backup, such as <c>aq snapshot save</c>. It runs in the <see cref="MaintenanceActor"/>.
/// </summary>
/// <remarks>
/// A request waits for the next snapshot to start, for that snapshot to be written, and for its size to be computed. The caller then gets a
/// <see cref="SnapshotExport"/> to read. All waiting callers share one snapshot, and the number of exports is limited, because each export
/// keeps its snapshot's files on disk.
/// </remarks>
internal sealed class SnapshotExporter(ActorHost host, ReplicaView replica, ILogger logger, MaintenanceDiskQueue disk, SnapshotTaker taker)
{
    /// <summary>The maximum number of callers that wait for a snapshot or read one.</summary>
    private const int MaxExports = 16;

    /// <summary>The maximum number of exported snapshots on disk or in memory, including superseded ones.</summary>
    private const int MaxExportedSnapshots = 2;

    private static readonly TimeSpan s_startTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How often to check whether the disk has space to keep a superseded snapshot that is still being read.</summary>
    private readonly Throttle _spaceCheckThrottle = new(TimeSpan.FromSeconds(1));

    private readonly List<ExportRequest> _awaitingStart = [];
    private readonly List<ExportRequest> _awaitingWrite = [];
    private readonly List<ExportRequest> _awaitingSize = [];
    private readonly List<SnapshotExport> _exports = [];
    private TimeSpan _waitingSince;

    public bool HasWaiting => _awaitingStart.Count > 0;

    public bool IsBusy => HasWaiting || _exports.Count > 0;

    private int ExportedSnapshotCount =>
        _exports.Select(export => export.Snapshot.Path).Distinct().Count() + (_awaitingWrite.Count + _awaitingSize.Count > 0 ? 1 : 0);

    public void OnExport(ExportRequest request)
    {
        var callers = _awaitingStart.Count + _awaitingWrite.Count + _awaitingSize.Count + _exports.Count;
        if (callers >= MaxExports)
        {
            request.Failed(QuorumError.Overloaded,
                $"overloaded: {callers} callers are already exporting a snapshot of {replica.Name}; retry later");
            return;
        }

        if (!HasWaiting && ExportedSnapshotCount >= MaxExportedSnapshots)
        {
            request.Failed(
                QuorumError.Overloaded, $"overloaded: {MaxExportedSnapshots} snapshots of {replica.Name} are being read; retry later");
            return;
        }

        // All waiting callers get the same snapshot, which is started after their requests arrived.
        if (!HasWaiting) _waitingSince = host.Now;
        _awaitingStart.Add(request);
        host.Storage.Tell(new SnapshotRequested());
    }

    public void OnExportCancelled(ExportRequest request)
    {
        if (!_awaitingStart.Remove(request) && !_awaitingWrite.Remove(request)) _awaitingSize.Remove(request);
    }

    /// <summary>Assigns the waiting callers to the snapshot that has just been started.</summary>
    public void OnSnapshotStarted()
    {
        _awaitingWrite.AddRange(_awaitingStart);
        _awaitingStart.Clear();
    }

    public void OnSnapshotCommitted(SnapshotFile snapshot)
    {
        foreach (var request in _awaitingWrite)
        {
            _awaitingSize.Add(request);
            Measure(request, snapshot, disk.Snapshots.Open(snapshot));
        }

        OnSnapshotEnded();
    }

    public void OnAbandoned(string why)
    {
        foreach (var request in _awaitingWrite) request.Failed(QuorumError.NoSpace, why);
        CancelSupersededExports();
        OnSnapshotEnded();
    }

    public void OnExportEnded(SnapshotExport export)
    {
        _exports.Remove(export);
        disk.Snapshots.Release(export.Snapshot);
        disk.CleanUp();
    }

    public void Continue()
    {
        // A requested snapshot normally starts immediately, so a timeout means that the node has not applied any entries yet.
        if (HasWaiting && taker.InProgressIndex is null && host.Now - _waitingSince > s_startTimeout) FailWaiting();
        if (!_exports.Exists(IsSuperseded) || !_spaceCheckThrottle.Allows(host.Now)) return;
        var hasSpace = true;
        disk.Run(() => hasSpace = disk.HasFreeSpace(0), () =>
        {
            if (!hasSpace) CancelSupersededExports();
        });
    }

    /// <summary>
    /// Computes the export's size in steps, because a backup begins with its size. If the keys are in SSTables, this takes a pass over
    /// them.
    /// </summary>
    private void Measure(ExportRequest request, SnapshotFile snapshot, IFile file, IOException? corruption = null)
    {
        if (file is ExpandedSnapshot { IsMeasured: false } expanded && corruption is null && _awaitingSize.Contains(request))
        {
            disk.Run(() => corruption = ChunkRead.Measure(expanded), () => Measure(request, snapshot, file, corruption));
        }
        else if (_awaitingSize.Remove(request) && corruption is null)
        {
            _exports.Add(new(snapshot, new RedactedSnapshot(file, snapshot.Path), ended => host.Maintenance.Tell(new ExportEnded(ended))));
            request.Ready(_exports[^1]);
        }
        else
        {
            if (corruption is not null)
                request.Failed(QuorumError.TimedOut, $"the key index of {replica.Name} is corrupt; save the snapshot from another member");
            file.Dispose();
            disk.Snapshots.Release(snapshot);
            disk.CleanUp();
        }
    }

    private void OnSnapshotEnded()
    {
        _awaitingWrite.Clear();
        _waitingSince = host.Now;
    }

    private void FailWaiting()
    {
        foreach (var request in _awaitingStart)
            request.Failed(QuorumError.TimedOut,
                $"{replica.Name} has not applied any entries yet; use another member, or wait until this one has caught up");
        _awaitingStart.Clear();
    }

    private bool IsSuperseded(SnapshotExport export) => export.Snapshot.Path != disk.Snapshots.Newest?.Path;

    /// <summary>Cancels the export of superseded snapshots when the disk is full, to free their space.</summary>
    private void CancelSupersededExports()
    {
        foreach (var export in _exports.FindAll(IsSuperseded))
        {
            if (export.Aborted.IsCancellationRequested) continue;
            logger.LogWarning(
                "{Node} is cancelling the export of its snapshot up to entry {Index}, because the disk cannot hold both this snapshot "
                + "and a newer one. Free some space, and save the snapshot again.",
                replica.Name, export.Header.Index);
            export.Abort(
                $"the disk of {replica.Name} has too little free space for both this snapshot and a newer one; "
                + "free some space, and save the snapshot again");
        }
    }
}
